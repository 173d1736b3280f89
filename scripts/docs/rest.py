#!/usr/bin/env python3
"""Copies the descriptions in docs/reference/openapi.yaml into the tables of docs/reference/rest.md.

With --check, it changes nothing, and fails if the page is out of date. A comment before each table says what it lists:
the routes with a tag, the keys of their request bodies, or the keys of a schema."""
import itertools
import re
from collections.abc import Iterable, Iterator
from typing import Any

import yaml
from generated import ROOT, write_or_check

PAGE = ROOT / "docs/reference/rest.md"
API = yaml.safe_load((ROOT / "docs/reference/openapi.yaml").read_text())
TABLE = re.compile(r"^(<!-- scripts/docs/rest\.py: (\w+) (\w+) -->\n\n\|.*\n\|.*\n)(?:\|.*\n)*", re.MULTILINE)


def rows(described: Iterable[tuple[str, str]]) -> Iterator[str]:
    """Neighbors with the same description share a row."""
    for text, group in itertools.groupby(described, lambda pair: pair[1]):
        yield f"| {', '.join(f'`{name}`' for name, _ in group)} | {text.replace('](rest.md#', '](#')} |\n"


def operations(tag: str) -> Iterator[tuple[str, dict[str, Any]]]:
    for path, item in API["paths"].items():
        methods = API["paths"][item["$ref"].removeprefix("#/paths/").replace("~1", "/")] if "$ref" in item else item
        shown = re.sub(r"\{(\w+)\}", lambda name: name[1].upper(), path)
        yield from ((f"{method.upper()} {shown}", each) for method, each in methods.items() if tag in each["tags"])


def properties(schema: dict[str, Any]) -> Iterator[str]:
    return rows((key, value["description"]) for key, value in schema["properties"].items() if "description" in value)


def routes(tag: str) -> Iterator[str]:
    return rows((route, ("*Protected.* " if each.get("security") else "") + each["description"])
                for route, each in operations(tag))


def bodies(tag: str) -> Iterator[str]:
    for route, each in operations(tag):
        if "requestBody" in each:
            for i, row in enumerate(properties(each["requestBody"]["content"]["application/json"]["schema"])):
                yield ("| " if i else f"| `{route.split()[1]}` ") + row


def keys(schema: str) -> Iterator[str]:
    return properties(API["components"]["schemas"][schema])


def main() -> None:
    lists = {"routes": routes, "bodies": bodies, "keys": keys}
    page = TABLE.sub(lambda table: table[1] + "".join(lists[table[2]](table[3])), PAGE.read_text())
    write_or_check(PAGE, page, "scripts/docs/rest.py")


if __name__ == "__main__":
    main()
