"""Files of this source tree."""
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def text_of(path):
    return (ROOT / path).read_text(encoding="utf-8")


def block_of(page, words):
    """The code block of a page of the manual that contains these words."""
    block, = (block for block in text_of(f"docs/{page}").split("```")[1::2] if words in block)
    return block.partition("\n")[2]
