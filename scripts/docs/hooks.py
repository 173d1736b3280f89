"""MkDocs hooks. The manual's links work in a checkout, so the files outside docs/ that they name become pages too."""
import os
import re
from pathlib import Path
from typing import Any

from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
OUTSIDE = "source/"
LINK = re.compile(r"(?<=\]\()(?![a-z]+:)[^)#\s]+")
REMOTE = re.compile(r'<(?:script|img|iframe|link(?! rel="canonical"))\b[^>]*\b(?:src|href)="(?:https?:)?//[^"]*')

origins: dict[str, Path] = {}  # the file behind each page


def page_of(path: Path) -> str:
    if path.is_relative_to(DOCS):
        return str(path.relative_to(DOCS))
    name = str(path.relative_to(ROOT)).lstrip(".")  # MkDocs leaves out hidden folders
    return OUTSIDE + name.removesuffix(".md") + ".md"


def markdown_of(path: Path) -> str:
    if path.suffix == ".md":
        return path.read_text(encoding="utf-8")
    text = "\n".join(sorted(os.listdir(path))) if path.is_dir() else path.read_text(encoding="utf-8")
    return f"---\nsearch: {{exclude: true}}\n---\n# {path.relative_to(ROOT)}\n\n````{path.suffix[1:]}\n{text}\n````\n"


def on_files(files: Any, config: Any) -> Any:
    origins.clear()
    origins.update({page_of(path): path for path in DOCS.rglob("*.md")})
    unread = list(origins.values())
    while unread:
        page = unread.pop()
        for link in LINK.findall(markdown_of(page)):
            target = (page.parent / link).resolve()
            if target.exists() and not target.is_relative_to(DOCS) and page_of(target) not in origins:
                origins[page_of(target)] = target
                files.append(File.generated(config, page_of(target), content=markdown_of(target)))
                unread += [target] if target.suffix == ".md" else []
    return files


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    def relink(link: re.Match[str]) -> str:
        target = (origins[page.file.src_uri].parent / link[0]).resolve()
        return os.path.relpath(page_of(target), Path(page.file.src_uri).parent) if target.exists() else link[0]
    return LINK.sub(relink, markdown)


def on_post_page(output: str, page: Any, **_: Any) -> str:
    if remote := REMOTE.search(output):
        raise PluginError(f"{page.file.src_uri} loads from another host: {remote[0]}; put the file into docs/images")
    return output
