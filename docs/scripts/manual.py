"""Build the manual as a site with search: ``make docs``.

The pages link to files of the checkout, as a Git host shows them. This program copies the pages into one folder,
makes a page of each linked source file or folder, and runs Zensical there. docs/README.md gives the navigation.
"""

import argparse
import json
import posixpath
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import yaml

SETTINGS = Path(__file__).with_name("manual.yml")
PLACES = {
    "README.md": "index.md",
    "README.zh-CN.md": "zh/index.md",
    "docs/README.md": "contents.md",
    "docs/zh/README.md": "zh/contents.md",
}
PICTURES = (".png", ".svg")
GENERATED = ("package-lock.json", "go.sum")
CODE_OR_LINK = re.compile(
    r"^ *(?P<fence>`{3,})[^`\n]*\n(?s:.*?)^ *(?P=fence)`*$|(?P<ticks>`+)(?:[^\n]|\n(?!\n))+?(?P=ticks)"
    r"|(?:\[(?P<file_name>[\w-]+\.md))?\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)]*)?\)",
    re.MULTILINE,
)
HIDDEN = re.compile(r"^ *<!--.*?--> *\n", re.MULTILINE | re.DOTALL)
"""Comments for the tests. Their commands must not be read as Markdown, or be found by the search."""
NOT_SEARCHED = "---\nsearch:\n  exclude: true\n---\n"


def place_of(path: str) -> str:
    """Return the place in the site for a path of the checkout."""
    if path.endswith((".md", *PICTURES)):
        return PLACES.get(path) or (path.removeprefix("docs/") if path.startswith("docs/") else f"project/{path}")
    return f"source/{path}.md".replace("/.", "/_")  # the generator skips hidden files


def _resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), unquote(link)))


class Pages:
    """Copies pages and everything that they link to."""

    def __init__(self, root: Path, folder: Path) -> None:
        self._root, self._folder = root, folder
        self._added: set[str] = set()
        listed = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        names = subprocess.check_output(listed, cwd=root, text=True).split("\0")
        self.files = sorted(name for name in names if (root / name).is_file())
        self.broken: list[str] = []

    def add(self, path: str) -> None:
        if path in self._added:
            return
        self._added.add(path)
        copy = self._folder / place_of(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.endswith(PICTURES):
            shutil.copyfile(self._root / path, copy)
        elif path.endswith(".md"):
            text = HIDDEN.sub("", self._read(path))
            copy.write_text(CODE_OR_LINK.sub(lambda found: self._adapt(path, found), text), "utf-8")
        else:
            copy.write_text(f"{NOT_SEARCHED}# `{path}`\n\n{self._show(path)}", "utf-8")

    def list_topics(self) -> list[dict[str, Any]]:
        """Return the navigation: a tab for each part of the contents, and one for all Chinese pages."""
        topics = self._list_parts("docs/README.md", "")
        next(iter(topics[0].values()))[:0] = [{"Overview": "index.md"}, "contents.md"]
        return [
            *topics,
            {"中文": [{"简介": "zh/index.md"}, "zh/contents.md", *self._list_parts("docs/zh/README.md", "zh/")]},
        ]

    def _list_parts(self, contents: str, prefix: str) -> list[dict[str, Any]]:
        """Return the headings of the contents with their listed pages, as far as their places have the prefix."""
        parts = []
        for part in self._read(contents).split("\n## ")[1:]:
            (title, entries), *groups = (self._list_group(contents, text, prefix) for text in part.split("\n### "))
            entries += [{name: pages} for name, pages in groups if pages]
            if entries:
                parts.append({title: entries})
        return parts

    def _list_group(self, contents: str, text: str, prefix: str) -> tuple[str, list[dict[str, Any]]]:
        links = re.findall(r"^- \[(.+?)\]\((.+?)\)", text, re.MULTILINE)
        places = [(title.replace("`", ""), place_of(_resolve(contents, link))) for title, link in links]
        return text.partition("\n")[0], [{title: place} for title, place in places if place.startswith(prefix)]

    def _read(self, path: str) -> str:
        return (self._root / path).read_text("utf-8")

    def _below(self, path: str) -> list[str]:
        return [name for name in self.files if name == path or name.startswith(f"{path}/")]

    def _adapt(self, page: str, found: re.Match[str]) -> str:
        if found["ticks"] and found.string.startswith("|", found.string.rfind("\n", 0, found.start()) + 1):
            return found[0].replace(r"\|", "|")  # only Git hosts need this escape in code within a table
        if not found["path"]:
            return found[0]
        path = _resolve(page, found["path"])
        if not self._below(path):
            self.broken.append(f"{page}: {found['path']} is not in the repository")
            return found[0]
        self.add(path)
        link = posixpath.relpath(place_of(path), posixpath.dirname(place_of(page))) + (found["anchor"] or "")
        if found["file_name"]:  # a reader of the site sees no files
            title = self._read(path).partition("\n")[0].removeprefix("# ")
            return f"[{title}]({link})"
        return f"]({link})"

    def _show(self, path: str) -> str:
        """Return the source files at a path as Markdown."""
        parts = []
        for name in self._below(path):
            if not name.endswith((*GENERATED, *PICTURES)):
                heading = "" if name == path else f"## `{name.removeprefix(f'{path}/')}`\n\n"
                language = Path(name).suffix.removeprefix(".") or "text"
                parts.append(f"{heading}``````{language}\n{self._read(name).rstrip()}\n``````\n")
        return "\n".join(parts)


def build(root: Path, folder: Path) -> Path:
    """Build the site of a checkout below `folder`, and return its path. Exit if a link or an anchor is broken."""
    for old in ("pages", "site"):
        shutil.rmtree(folder / old, ignore_errors=True)
    pages = Pages(root, folder / "pages")
    for path in pages.files:
        if re.fullmatch(r"(README.*|docs/.*)\.md", path):
            pages.add(path)
    if pages.broken:
        sys.exit("\n".join(pages.broken))
    shutil.copy(SETTINGS.with_suffix(".css"), folder / "pages")
    settings = folder / "mkdocs.yml"
    settings.write_text(SETTINGS.read_text("utf-8") + yaml.safe_dump({"nav": pages.list_topics()}), "utf-8")
    if subprocess.call([sys.executable, "-m", "zensical", "build", "--clean", "--strict", "--config-file", settings]):
        sys.exit("building the manual failed")
    # Zensical splits Chinese into words only in the index of a Chinese site. That has no effect on English words.
    index = folder / "site" / "search.json"
    search = json.loads(index.read_bytes())
    search["config"]["lang"] = ["zh"]
    index.write_text(json.dumps(search, ensure_ascii=False), "utf-8")
    for page in (folder / "site" / "zh").rglob("*.html"):  # browsers choose fonts by the language
        page.write_text(page.read_text("utf-8").replace('<html lang="en"', '<html lang="zh-CN"', 1), "utf-8")
    return folder / "site"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Build the manual as a site.")
    parser.add_argument("folder", type=Path, help="gets the site in its folder `site`")
    site = build(Path(__file__).resolve().parents[2], parser.parse_args().folder)
    print(f"To read it at http://127.0.0.1:8000: python3 -m http.server --bind 127.0.0.1 --directory {site}")
