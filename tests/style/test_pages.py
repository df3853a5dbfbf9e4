"""Rules for the pages of the manual."""

import re
from pathlib import Path

import pytest

from manual.pages import PAGES, read_steps
from unit.test_readme import DOCUMENTS, ROOT


def test_links_exist_and_readme_lists_all_pages() -> None:
    links = {path: re.findall(r"\]\(([^):#]+)(?:#[^)]*)?\)", path.read_text()) for path in DOCUMENTS}
    assert [
        (path.name, link) for path, found in links.items() for link in found if not (path.parent / link).exists()
    ] == []
    listed = {(ROOT / link).resolve() for link in links[ROOT / "README.md"]}
    assert {*(ROOT / "docs").glob("*.md"), *ROOT.glob("README.*.md")} - listed == set()


def test_notes_on_the_first_release_stand_only_in_the_upgrade_page() -> None:
    pages = {*DOCUMENTS, *ROOT.glob("README.*.md"), *(ROOT / "docs" / "zh").rglob("*.md")}
    first_release = re.compile(r"(?<![\d.])0\.1\.0(?!\.?\d)")
    assert [page.name for page in pages if first_release.search(page.read_text("utf-8"))] == ["upgrading.md"]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_each_block_of_commands_is_run_or_says_why_not(page: Path) -> None:
    read_steps(page.read_text("utf-8"))
