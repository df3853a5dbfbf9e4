"""Each Chinese page has the commands, names, links and figures of its English page, whose tests therefore cover both.

A change of an English page fails here until its translation follows. A change of the wording alone is noticed by a
digest in the translation, which `python docs/scripts/translated.py PAGE` renews. Comments need no translation.
"""

import re
import runpy
from itertools import zip_longest
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).parents[2].resolve()
TRANSLATED = runpy.run_path(str(ROOT / "docs" / "scripts" / "translated.py"))
ENGLISH: dict[Path, Path] = TRANSLATED["ENGLISH"]
HIDDEN = re.compile(r"^ *<!--.*?--> *\n", re.MULTILINE | re.DOTALL)
BLOCK = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
COMMENT = re.compile(r"(?:^| +)(#|//) .*", re.MULTILINE)
CODE = re.compile(r"`([^`]+)`")
LINK = re.compile(r"(?:\]\(|<(?=http))([^)>]+)")
TO_OTHER_LANGUAGE = re.compile(r"^\[(?:English|中文)\]\((.+)\)\n\n", re.MULTILINE)

each_page = pytest.mark.parametrize("page", ENGLISH, ids=lambda page: page.relative_to(ROOT).as_posix())


def read_sections(page: Path) -> list[tuple[str, list[str]]]:
    """Return the text, from its heading on, and the code blocks of each section."""
    text = TO_OTHER_LANGUAGE.sub("", re.sub(r"\n{3,}", "\n\n", HIDDEN.sub("", page.read_text("utf-8"))))
    blocks = iter(BLOCK.findall(text))
    sections = re.split(r"\n(?=#+ )", BLOCK.sub("\0", text))
    return [(section, [next(blocks) for _ in range(section.count("\0"))]) for section in sections]


def resolve(page: Path, link: str) -> str:
    """Return the target of a link in a form that is the same for both languages."""
    if ":" in link:
        return link
    name, _, anchor = link.partition("#")
    target = (page.parent / name).resolve() if name else page
    assert page not in ENGLISH or target not in ENGLISH.values(), f"link to the translation of {link}"
    english = ENGLISH.get(target) or Path(target.as_posix().replace("/docs/zh/", "/docs/"))
    if anchor and english in ENGLISH.values():
        headings = [text.partition("\n")[0].lstrip("# ") for text, _ in read_sections(target)]
        anchor = str([re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings].index(anchor))
    return f"{english.relative_to(ROOT)}#{anchor}"


def outline(page: Path, text: str, blocks: list[str]) -> dict[str, Any]:
    """Return the parts of a section that a translation keeps. Their order within a sentence is free."""
    prose = LINK.sub("", CODE.sub("", text))
    return {
        "level": text.partition(" ")[0],
        "blocks": [COMMENT.sub(r" \1", block) for block in blocks],
        "code": sorted(" ".join(code.split()) for code in CODE.findall(text)),
        "links": sorted(resolve(page, link) for link in LINK.findall(text)),
        "figures": set(re.findall(r"\d+(?:[.,]\d+)*", prose)),
        "paragraphs": text.strip().count("\n\n"),
        "list items": len(re.findall(r"^ *(?:-|\d+\.) ", prose, re.MULTILINE)),
        "cells of rows": [row.count("|") for row in prose.splitlines() if row.startswith("|")],
    }


@each_page
def test_translation_follows_its_english_page(page: Path) -> None:
    for chinese, english in zip_longest(read_sections(page), read_sections(ENGLISH[page]), fillvalue=("", [])):
        assert outline(page, *chinese) == outline(ENGLISH[page], *english), english[0].partition("\n")[0]


@each_page
def test_translation_has_the_present_wording(page: Path) -> None:
    name, english = page.relative_to(ROOT), ENGLISH[page].relative_to(ROOT)
    if TRANSLATED["stamp_of"](ENGLISH[page].read_text("utf-8")) not in page.read_text("utf-8"):
        pytest.fail(f"{english} has changed: update {name}, then run `python docs/scripts/translated.py {name}`")


def test_digest_changes_with_the_wording_only() -> None:
    stamp_of = TRANSLATED["stamp_of"]
    assert stamp_of("Start [a node](a.md).") == stamp_of("<!-- serve -->\nStart [a\nnode](b.md).\n")
    assert stamp_of("Start a node.") != stamp_of("Stop a node.")


@each_page
def test_languages_link_to_each_other(page: Path) -> None:
    for source, target in ((page, ENGLISH[page]), (ENGLISH[page], page)):
        links = TO_OTHER_LANGUAGE.findall(source.read_text("utf-8"))
        assert [(source.parent / link).resolve() for link in links] == [target]


@each_page
def test_translation_is_displayed_as_written(page: Path) -> None:
    text = "\n".join(text for text, _ in read_sections(page))
    assert re.findall(r".+\n(?! *(?:[-|\0]|\d+\. )).+", text) == [], "a line break would appear as a space"
    bold = re.findall(r"\*\*.+?\*\*\w?", text)
    assert [each for each in bold if re.search(r"[。：，）]\*\*\w$", each)] == [], (
        "Markdown does not end bold text here"
    )
