#!/usr/bin/env python3
"""Copies the metrics' help texts from the programs' sources into the tables of docs/reference/metrics.md.

With --check, it changes nothing, and fails if the page is out of date. A comment before each table names the
sources, and has a regular expression for the metrics' names. A metric goes into the first table that matches."""
import re
from collections.abc import Iterator
from pathlib import Path

from generated import ROOT, write_or_check

PAGE = ROOT / "docs/reference/metrics.md"
TABLE = re.compile(r"^(<!-- scripts/docs/metrics\.py: (.+) (\S+) -->\n\n)(?:\|.*\n)*", re.MULTILINE)
LITERAL = r'"(?:[^"\\\n]|\\.)*"'
NAME = re.compile(r"(?:# HELP )?((?:patroni|pgvigil)_[a-z0-9_]+)(?: (.*?)\\n.*)?")
# Names of other things, such as keys and labels, that the manual writes as code.
CODE = re.compile(r"(?:GET )?/[a-z]+|\b[a-z]+(?:[._][a-z]+)+\b|(?<=label )[a-z]+(?= (?:is|names))|\bttl\b")


def literals(source: Path) -> list[str]:
    """Adjacent string literals are one."""
    return ["".join(part[1:-1] for part in re.findall(LITERAL, run))
            for run in re.findall(rf"(?:{LITERAL}\s*)+", source.read_text().replace("'\"'", ""))]


def metrics(source: Path) -> Iterator[tuple[str, str]]:
    """A help text is the next sentence after the metric's name."""
    name, is_counter = None, False
    for text in literals(source):
        if found := NAME.fullmatch(text):
            name, is_counter, text = found[1], found[1].endswith("_total"), found[2] or ""
        is_counter |= text == "counter"
        if name is not None and re.fullmatch(r"[A-Z0-9].*\.", text):
            yield name, CODE.sub(r"`\g<0>`", text) + (" It is a counter." if is_counter else "")
            name = None


def generate(page: str) -> str:
    listed: set[tuple[str, str]] = set()

    def table(match: re.Match[str]) -> str:
        found = {name: text for source in match[2].split() for name, text in metrics(ROOT / source)
                 if re.match(match[3], name) and (match[2], name) not in listed}
        listed.update((match[2], name) for name in found)
        rows = "".join(f"| `{name}` | {text} |\n" for name, text in sorted(found.items()))
        return f"{match[1]}| Metric | Meaning |\n|---|---|\n{rows}"

    return TABLE.sub(table, page)


def main() -> None:
    write_or_check(PAGE, generate(PAGE.read_text()), "scripts/docs/metrics.py")


if __name__ == "__main__":
    main()
