"""Copies the comments of the chart's values.yaml into the tables of its README and into its schema.

With --check, it changes nothing, and fails if either is out of date. A value without a comment is an error."""
import json
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml
from generated import ROOT, write_or_check

CHART = ROOT / "charts/pgvigil"
MARK = "<!-- `make manifests` generates the rest of this page from values.yaml. -->\n"
WIDTH = 140
UNSET = object()

Key = tuple[str, ...]


@dataclass
class Row:
    lines: list[str]
    keys: list[Key]


@dataclass
class Section:
    title: str
    introduction: list[str] = field(default_factory=list)
    rows: list[Row] = field(default_factory=list)


def parse(text: str) -> list[Section]:
    sections: list[Section] = []
    path: list[str] = []
    comment: list[str] = []
    row = None  # the next sibling without a comment of its own joins it
    for line in text[text.index("# --- "):].splitlines():
        if title := re.fullmatch(r"# --- (.+) ---", line):
            sections.append(Section(title[1]))
        elif re.match(r" *#( |$)", line):
            comment.append(line.lstrip()[2:])
        elif key := re.match(r"( *)#?(\w+):", line):
            path[len(key[1]) // 2:] = [key[2]]
            if comment:
                row, comment = Row(comment, [tuple(path)]), []
                sections[-1].rows.append(row)
            elif row and row.keys[0][:-1] == tuple(path[:-1]):
                row.keys.append(tuple(path))
            elif row and len(path) <= len(row.keys[0]):
                row = None
        elif not line:
            sections[-1].introduction += comment
            row, comment = None, []
    # A key that only groups described keys does not share the comment of its sibling above.
    groups = {key[:n] for section in sections for row in section.rows for key in row.keys for n in range(len(key))}
    for row in (row for section in sections for row in section.rows):
        row.keys[1:] = [key for key in row.keys[1:] if key not in groups]
    return sections


def prose(lines: list[str], separator: str) -> str:
    """Joins wrapped lines. A sentence that begins a line with a choice, such as "`on`: ", gets the separator."""
    text = lines[0]
    for line in lines[1:]:
        is_choice = text.endswith(".") and re.match(r"\[?`[^`]+`(\]\([^)]*\))?: ", line)
        text += (separator if is_choice else " ") + line
    return text


def default_of(values: Any, key: Key) -> str:
    for name in key:
        values = values.get(name, UNSET) if isinstance(values, dict) else UNSET
    if values is UNSET or values is None:
        return "Not set"
    listed: str = yaml.safe_dump([values], default_flow_style=True, sort_keys=False, width=1000)
    return "`" + listed.strip()[1:-1].replace("'", '"') + "`"


def tables(sections: list[Section], values: Any) -> Iterator[str]:
    for section in sections:
        yield f"\n## {section.title}\n"
        if section.introduction:
            yield "\n".join(section.introduction) + "\n"
        yield "| Value | Default | Description |\n|---|---|---|"
        for row in section.rows:
            defaults = [default_of(values, key) for key in row.keys]
            names = ", ".join(f"`{'.'.join(key)}`" for key in row.keys)
            shown = defaults[0] if len(set(defaults)) == 1 else ", ".join(defaults)
            yield f"| {names} | {shown} | {prose(row.lines, '<br>')} |"


def describe(schema: Any, node: Any, key: Key, texts: dict[Key, str]) -> None:
    """Sets the description of a node, and those of its properties if values.yaml describes any."""
    if key in texts:
        node["description"] = texts[key]
    if not any(other[:len(key)] == key != other for other in texts):
        if key not in texts:
            sys.exit(f"charts/pgvigil/values.yaml has no comment for {'.'.join(key)}")
        return
    if "$ref" in node:
        node = schema["definitions"][node["$ref"].rpartition("/")[2]]
    for name, child in node.get("properties", {}).items():
        describe(schema, child, (*key, name), texts)


def layout(value: Any, indent: str = "", start: int = 0) -> str:
    """JSON in which whatever fits on its line stays on one."""
    flat = json.dumps(value, ensure_ascii=False)
    if not isinstance(value, dict) or len(indent) + start + len(flat) <= WIDTH:
        return flat
    inner = indent + "  "
    members = (f"{inner}{json.dumps(name)}: {layout(each, inner, len(name) + 4)}" for name, each in value.items())
    return "{\n" + ",\n".join(members) + f"\n{indent}}}"


def generate() -> dict[Path, str]:
    source = (CHART / "values.yaml").read_text()
    sections = parse(source)
    schema = json.loads((CHART / "values.schema.json").read_text())
    describe(schema, schema, (), {key: re.sub(r"\[([^][]+)\]\(docs/[^)]*\)", r"\1", prose(row.lines, "\n"))
                                  for section in sections for row in section.rows for key in row.keys})
    readme = (CHART / "README.md").read_text()
    body = "\n".join(tables(sections, yaml.safe_load(source))).replace("](docs/", "](../../docs/")
    return {CHART / "README.md": f"{readme[:readme.index(MARK)]}{MARK}{body}\n",
            CHART / "values.schema.json": layout(schema) + "\n"}


def main() -> None:
    for path, text in generate().items():
        write_or_check(path, text, "make manifests")


if __name__ == "__main__":
    main()
