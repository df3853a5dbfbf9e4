"""The commands of each page work in their order, and print what the page shows."""

from pathlib import Path

import pytest

from manual.pages import PAGES
from manual.runs import run_page
from support.tools import need

pytestmark = [pytest.mark.external, pytest.mark.usefixtures("namespaces")]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: f"{page.parent.name}/{page.name}")
def test_page_works_as_shown(page: Path, tmp_path: Path) -> None:
    text = page.read_text("utf-8")
    if "$ promtool" in text:
        need("promtool", "prometheus")
    run_page(text, tmp_path, forks_commands=page.parent.name != "start")  # the first steps use the installed program
