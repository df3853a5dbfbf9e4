"""Rules for the pages of the manual, and for the places that name them."""

import ast
import re
import subprocess
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from manual.pages import PAGES, ROOT, read_steps

DOCS = ROOT / "docs"
ALL = sorted({*ROOT.glob("*.md"), *ROOT.glob("*/*.md"), *DOCS.rglob("*.md")} - {*ROOT.glob(".*/*.md")})
ENGLISH = [page for page in ALL if DOCS / "zh" not in page.parents]
FOR_NEWCOMERS = [page for folder in ("start", "guides", "concepts") for page in sorted((DOCS / folder).glob("*.md"))]
HIDDEN = re.compile(r"^ *<!--.*?-->", re.MULTILINE | re.DOTALL)
BLOCK = re.compile(r"^ *(`{3,}).*?^ *\1", re.MULTILINE | re.DOTALL)
NAMED_PAGE = re.compile(r"(?<![\w./}-])(\w[\w./-]*\.md)\b(?:#([\w-]+))?")
GENERATED = "<!-- `make api` writes the rest of this page -->"
NO_PAGES = {"SKILL.md", "AGENTS.md", "LICENSE.md"}
FOR_REFERENCE = {ROOT / "python" / "nacos_core" / name for name in ("settings/table.py", "system/trouble_kinds.py")}
"""Their texts with links appear only in the reference, so they are relative to that folder."""


@cache
def read_prose(page: Path) -> str:
    return BLOCK.sub("", HIDDEN.sub("", page.read_text("utf-8")))


def list_links(page: Path) -> list[tuple[Path, str]]:
    links = re.findall(r"\]\(([^):#]*)(?:#([^)]*))?\)", re.sub(r"`[^`]*`", "", read_prose(page)))
    return [((page.parent / name).resolve() if name else page, anchor) for name, anchor in links]


def exists(target: Path, anchor: str) -> bool:
    if not (anchor and target.suffix == ".md" and target.exists()):
        return target.exists()
    headings = re.findall(r"^#+ (.+)", read_prose(target), re.MULTILINE)
    return anchor in {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings}


def count_words(page: Path) -> int:
    return len(HIDDEN.sub("", page.read_text("utf-8")).split())


@cache
def list_named_pages() -> list[tuple[Path, int, str, str]]:
    """Return the file, the line, the name and the anchor of each page that the product names."""
    folders = ["python", "rust", "console/src", "deploy", "Makefile", "make", ".ci", ":!*.md"]
    found = subprocess.check_output(["git", "grep", "-InE", r"\.md([^[:alnum:]_]|$)", *folders], cwd=ROOT, text=True)
    return [
        (ROOT / path, int(line), name, anchor)
        for path, line, text in (each.split(":", 2) for each in found.splitlines())
        for name, anchor in NAMED_PAGE.findall(text)
        if name not in NO_PAGES
    ]


def list_lines_of_messages(path: Path) -> Iterator[int]:
    """Return the lines whose texts users may see: all but comments and docstrings."""
    text = path.read_text("utf-8")
    if path.suffix not in (".py", ".pyi"):
        lines = enumerate(text.splitlines(), 1)
        yield from (number for number, line in lines if not re.search(r"(^|\s)(#(?!#)|//|/\*|\* ).*\.md", line))
        return
    nodes = list(ast.walk(ast.parse(text)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.Constant) and ".md" in str(node.value) and node not in docstrings:
            yield from range(node.lineno, (node.end_lineno or node.lineno) + 1)


def test_links_and_their_anchors_exist() -> None:
    broken = [(page, link) for page in ALL for link in list_links(page) if not exists(*link)]
    assert [f"{page.relative_to(ROOT)}: {target.name}#{anchor}" for page, (target, anchor) in broken] == []


def test_contents_list_each_page_once() -> None:
    contents = DOCS / "README.md"
    listed = [target for target, _ in list_links(contents)]
    assert {page for page in ENGLISH if DOCS in page.parents} - {contents, *listed} == set()
    assert len(listed) == len(set(listed))


def test_readme_and_pages_for_newcomers_are_short() -> None:
    assert count_words(ROOT / "README.md") <= 900
    assert sum(map(count_words, FOR_NEWCOMERS)) <= 25_000


def test_pages_for_newcomers_have_a_translation() -> None:
    assert [page for page in FOR_NEWCOMERS if not (DOCS / "zh" / page.relative_to(DOCS)).exists()] == []


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_each_block_of_commands_is_run_or_says_why_not(page: Path) -> None:
    read_steps(page.read_text("utf-8"))


def list_remarks_on_releases(text: str) -> list[str]:
    """Return the numbers of earlier releases in a text, and the usual phrases that stand for them."""
    _, *earlier = re.findall(r"^## (\d\S+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
    numbers = rf"(?<![\d.`])(?:{'|'.join(map(re.escape, earlier))})(?!\.?\d)"  # in backticks, it is a field's value
    phrases = r"\b(?:earlier|older) (?:releases?|servers?|nacos-core)|finished upgrade|upgrade is (?:not )?finished"
    words = " ".join(re.sub(r"\[|\]\([^)]*\)", "", HIDDEN.sub("", text)).split())
    return re.findall(f"{numbers}|{phrases}", words, re.IGNORECASE)


def test_notes_on_earlier_releases_stand_only_in_the_upgrade_page() -> None:
    """Other pages may link to them. Generated parts are exempt, because they quote the texts of the product."""
    pages = {*DOCS.glob("reference/*.md"), *DOCS.glob("scripts/reference/*.md.in"), *FOR_NEWCOMERS}
    pages -= {DOCS / "reference/upgrading.md", DOCS / "guides/upgrade.md", DOCS / "reference/api.md"}
    remarks = [
        f"{page.relative_to(ROOT)}: {remark}"
        for page in sorted(pages)
        for remark in list_remarks_on_releases(page.read_text("utf-8").partition(GENERATED)[0])
    ]
    assert remarks == []


def test_notes_on_the_first_release_stand_only_in_the_upgrade_page() -> None:
    """For this release, the rule also covers generated pages and those for contributors."""
    pages = {*DOCS.rglob("*.md"), *ROOT.glob("README*.md")} - {*DOCS.glob("*/protocol/*")}  # with versions of clients
    first_release = re.compile(r"(?<![\d.])0\.1\.0(?!\.?\d)")
    with_notes = {page.relative_to(ROOT).as_posix() for page in pages if first_release.search(page.read_text("utf-8"))}
    assert with_notes <= {"docs/reference/upgrading.md"}


def test_pages_that_the_product_names_exist() -> None:
    """A comment may name a page by any end of its path that no other English page has."""
    assert len(list_named_pages()) > 200, "the names were found"
    faults = []
    for path, line, name, anchor in list_named_pages():
        pages = [page for page in ENGLISH if page.as_posix().endswith(f"/{name}")]
        if path in FOR_REFERENCE and "/" not in name:
            pages = [DOCS / "reference" / name]
        if len(pages) != 1 or not exists(pages[0], anchor):
            faults.append(f"{path.relative_to(ROOT)}:{line}: {name}#{anchor} fits {len(pages)} pages")
    assert faults == []


def test_messages_name_pages_by_their_full_path() -> None:
    short = [each for each in list_named_pages() if not (ROOT / each[2]).exists() and each[0] not in FOR_REFERENCE]
    messages = {path: set(list_lines_of_messages(path)) for path in {each[0] for each in short}}
    assert [f"{path.relative_to(ROOT)}:{line}: {name}" for path, line, name, _ in short if line in messages[path]] == []
