"""Record that Chinese pages follow the present wording of their English pages.

Each translation ends with a comment that holds a digest of the English text. A style test compares it.
"""

import argparse
import hashlib
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CHINESE = ROOT / "docs" / "zh"
ENGLISH = {ROOT / "README.zh-CN.md": ROOT / "README.md"} | {
    page: ROOT / "docs" / page.relative_to(CHINESE) for page in sorted(CHINESE.rglob("*.md"))
}
STAMP = re.compile(r"^<!-- translated from: \w+ -->$", re.MULTILINE)
NOT_WORDING = re.compile(r"^ *<!--.*?-->|^ *```.*?^ *```|\]\([^)]*\)", re.MULTILINE | re.DOTALL)
"""Comments need no translation. Blocks and the targets of links are compared directly."""


def stamp_of(english: str) -> str:
    words = " ".join(NOT_WORDING.sub("", english).split())
    return f"<!-- translated from: {hashlib.sha256(words.encode()).hexdigest()[:12]} -->"


def renew(page: Path) -> None:
    text = STAMP.sub("", page.read_text("utf-8")).rstrip()
    page.write_text(f"{text}\n\n{stamp_of(ENGLISH[page].read_text('utf-8'))}\n", "utf-8")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Record that Chinese pages follow their English pages.")
    parser.add_argument("pages", nargs="+", type=Path, help="Chinese pages that you have brought up to date")
    pages = [page.resolve() for page in parser.parse_args().pages]
    if unknown := [str(page) for page in pages if page not in ENGLISH]:
        parser.error(f"not a Chinese page: {', '.join(unknown)}")
    for page in pages:
        renew(page)
