"""Files of this source tree."""
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def text_of(path):
    return (ROOT / path).read_text(encoding="utf-8")
