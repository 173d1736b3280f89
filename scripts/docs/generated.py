"""What the generators of the manual's tables share."""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def write_or_check(path: Path, text: str, command: str) -> None:
    """With --check, changes nothing, and fails unless the file has that text. `command` generates the file."""
    if sys.argv[1:] != ["--check"]:
        path.write_text(text)
    elif path.read_text() != text:
        sys.exit(f"{path.relative_to(ROOT)}: out of date; run {command}")
