"""Summarizes the journal of a revision."""
import collections

from .journal import FAILED, NOT_RUN, OUTCOMES, PASSED, SKIPPED, Result

NO_CGROUP_V1 = "needs the cgroup v1"  # a skip that nothing can remedy on a machine with cgroup v2


def summarize(required: dict[str, list[str]], recorded: dict[str, dict[str, Result]]) -> tuple[list[str], bool]:
    """The lines to print, and whether every required case has passed and no other one has failed."""
    lines, table = [], []
    totals: collections.Counter[str] = collections.Counter()
    complete = True
    for suite in [*required, *sorted(set(recorded) - set(required))]:
        results = {case: Result() for case in required.get(suite, [])} | recorded.get(suite, {})
        for case, result in sorted(results.items(), key=lambda item: (OUTCOMES.index(item[1].outcome), item[0])):
            text = result.text.partition("\n")[0][:100]
            if result.outcome == PASSED:
                text = f"after {result.failures} failed run(s)" if result.failures else ""
            lines.append(f"{result.outcome:10} {suite:22} {case:44} {text}".rstrip())
            optional = case not in required.get(suite, []) and result.outcome in (SKIPPED, NOT_RUN)
            optional |= result.outcome == SKIPPED and result.text.startswith(NO_CGROUP_V1)
            complete &= result.outcome == PASSED or optional
        counts = collections.Counter(result.outcome for result in results.values())
        table.append(f"{suite:22} " + ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES))
        totals += counts
    missing = totals.total() - totals[PASSED] - totals[FAILED] - totals[SKIPPED]
    last = f"{totals[PASSED]} passed, {totals[FAILED]} failed, {totals[SKIPPED]} skipped, {missing} not run"
    return [*lines, "", *table, last], complete


def costs(cases: list[str], passes: dict[str, Result]) -> list[str]:
    """The CPU time of these cases by file and by case, the dearest first."""
    measured = sorted((case for case in cases if case in passes), key=lambda case: -passes[case].cpu)
    files: dict[str, list[float]] = {}
    for case in measured:
        files.setdefault(passes[case].file, []).append(passes[case].cpu)
    by_file = [f"{sum(times):7.0f} s  {file:28} {len(times):3} case(s)"
               for file, times in sorted(files.items(), key=lambda item: -sum(item[1]))]
    by_case = [f"{passes[case].cpu:7.1f} s  {case:44} {passes[case].file}" for case in measured]
    total = sum(passes[case].cpu for case in measured)
    return ["By file:", *by_file, "", "By case:", *by_case, "",
            f"{total:.0f} s of CPU time in {len(measured)} case(s); {len(cases) - len(measured)} have no recorded pass"]
