"""The site of the manual, built from a small checkout. CI builds the real one with `make docs`."""

import runpy
import subprocess
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from console.browser import new_context

BUILD = runpy.run_path(str(Path(__file__).parents[2] / "docs" / "scripts" / "manual.py"))["build"]
FILES = {
    ".gitignore": "secret.txt\n",
    "README.md": "# Project\n\n<!-- run: hidden -->\n[An example](examples/shop), [a workflow](.github/a.yml)\n",
    "README.zh-CN.md": "# 简介\n\n[迁移](docs/zh/moving.md#配置中心)\n",
    "docs/README.md": "# Contents\n\n## Start\n\n- [A](start/tutorial.md)\n\n## Topic\n\n### B\n\n- [C](locks.md)\n",
    "docs/zh/README.md": "# 目录\n\n## 指南\n\n- [迁移](moving.md)\n\n## 参考\n\n- [Locks](../locks.md)\n",
    "docs/start/tutorial.md": "# First steps\n\n[locks.md](../locks.md)\n\n```console\n$ echo one\none\n```\n",
    "docs/locks.md": "# Locks\n\nFencing tokens. `[a](b.md)`\n\n```\n[a](c.md)\n```\n\n| A |\n|---|\n| `a\\|b` |\n",
    "docs/zh/moving.md": "# 迁移\n\n## 配置中心\n\n客户端断开后服务端会删除临时实例。[Locks](../locks.md#locks)\n",
    "examples/shop/shop.py": "print('open')\n",
    "examples/shop/secret.txt": "ignored by git\n",
    ".github/a.yml": "name: hidden folder\n",
}


def build(folder: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (folder / "checkout" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "checkout" / name).write_text(text)
    subprocess.run(["git", "init", "--quiet"], cwd=folder / "checkout", check=True)
    return BUILD(folder / "checkout", folder)


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Serve the site below a path."""
    site = build(tmp_path_factory.mktemp("manual"), FILES)
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=site.parent)) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}/{site.name}/"
        server.shutdown()


@pytest.fixture
def home(browser: Browser, address: str) -> Iterator[Page]:
    """Open the site. It must load nothing from elsewhere."""
    foreign = []
    with new_context(browser) as context:
        context.route(lambda url: not url.startswith(address), lambda route: foreign.append(route.request.url))
        page = context.new_page()
        page.goto(address)
        yield page
    assert foreign == []


def test_site_opens_with_the_readme_and_has_topics(home: Page) -> None:
    expect(home.locator("h1")).to_contain_text("Project")
    assert "run: hidden" not in home.content()
    expect(home.locator(".md-tabs a")).to_have_text(["Start", "Topic", "中文"])
    home.locator(".md-tabs").get_by_text("Topic").click()
    expect(home.locator("article code")).to_have_text(["[a](b.md)", "[a](c.md)", "a|b"])
    home.locator(".md-tabs").get_by_text("中文").click()
    expect(home.locator(".md-nav--primary")).to_contain_text("指南")
    expect(home.locator(".md-nav--primary")).not_to_contain_text("参考")
    expect(home.locator("html")).to_have_attribute("lang", "zh-CN")


def test_link_shows_a_title_and_copy_takes_only_commands(home: Page, address: str) -> None:
    home.context.grant_permissions(["clipboard-read", "clipboard-write"])
    home.goto(f"{address}start/tutorial/")
    expect(home.locator("article p a")).to_have_text("Locks")
    home.get_by_title("Copy to clipboard").click()
    assert home.evaluate("navigator.clipboard.readText()") == "echo one"


@pytest.mark.parametrize(("link", "code"), [("An example", "print('open')"), ("a workflow", "name: hidden folder")])
def test_link_to_sources_shows_them(home: Page, link: str, code: str) -> None:
    home.get_by_role("link", name=link).click()
    expect(home.locator("article pre code")).to_have_text([code])


@pytest.mark.parametrize(("words", "text"), [("fencing", "Fencing tokens"), ("实例 客户端", "删除临时实例")])
def test_search_finds_words(home: Page, words: str, text: str) -> None:
    home.locator(".md-search__button").click()
    home.get_by_role("combobox").fill(words)
    expect(home.get_by_role("option")).to_contain_text([text])


@pytest.mark.parametrize("target", ["gone.md", "../../examples/gone", "../../examples/shop/secret.txt"])
def test_broken_link_fails_the_build(target: str, tmp_path: Path) -> None:
    with pytest.raises(SystemExit, match=f"docs/start/tutorial.md: {target} is not in the repository"):
        build(tmp_path, FILES | {"docs/start/tutorial.md": f"# First steps\n\n[a]({target})\n"})


@pytest.mark.parametrize("target", ["../locks.md#gone", "#gone"])
def test_broken_anchor_fails_the_build(target: str, tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        build(tmp_path, FILES | {"docs/start/tutorial.md": f"# First steps\n\n[a]({target})\n"})
    assert "anchor does not exist" in capfd.readouterr().err
