#!/usr/bin/env python3
"""Writes the table in docs/runbook.md of the alerts that share an alarm's entry, from the Prometheus rules.

With --check, it changes nothing, and fails if the page is out of date. An alert without a runbook_url is an error."""
import re
import sys
from collections.abc import Iterator

from generated import ROOT, write_or_check

PAGE = ROOT / "docs/runbook.md"
RULES = ROOT / "deploy/prometheus/pgvigil.rules.yml"
MARK = "<!-- scripts/docs/alerts.py -->\n\n"
TABLE = re.compile(re.escape(MARK) + r"(?:(?:\|.*\n)+\n)?")


def entries(rules: str) -> Iterator[tuple[str, list[str]]]:
    """Each alert, with the headings that its runbook_url can lead to."""
    for rule in re.split(r"(?m)^ *- alert: ", rules)[1:]:
        alert = rule.split()[0]
        if fragment := re.search(r'runbook\.md#([\w-]+)"', rule):
            yield alert, [fragment[1]]
        elif "runbook.md#{{ $labels.code }}" in rule and (codes := re.search(r'code=~"([\w|-]+)"', rule)):
            yield alert, codes[1].split("|")
        else:
            sys.exit(f"{RULES.relative_to(ROOT)}: {alert} has no runbook_url that names an entry of the runbook")


def generate(page: str, rules: str) -> str:
    rows = "".join(f"| `{alert}` | {', '.join(f'[`{code}`](#{code})' for code in codes)} |\n"
                   for alert, codes in sorted(entries(rules)) if codes != [alert.lower()])
    page, tables = TABLE.subn(f"{MARK}| Alert | Entry |\n|---|---|\n{rows}\n", page)
    if tables != 1:
        sys.exit(f"{PAGE.relative_to(ROOT)}: expected one line {MARK.strip()}")
    return page


def main() -> None:
    write_or_check(PAGE, generate(PAGE.read_text(), RULES.read_text()), "scripts/docs/alerts.py")


if __name__ == "__main__":
    main()
