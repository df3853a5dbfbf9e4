"""Tells which files Git ignores, without Git, and also outside a repository (see the manual page gitignore)."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from nacos_core.common.text_files import from_system
from nacos_core.system.platforms import PLATFORM

_CLASSES: Final = {
    "alnum": "a-zA-Z0-9",
    "alpha": "a-zA-Z",
    "blank": r" \t",
    "digit": "0-9",
    "lower": "a-z",
    "space": r"\s",
    "upper": "A-Z",
    "xdigit": "0-9a-fA-F",
}
_FLAGS: Final = re.DOTALL | (re.IGNORECASE if PLATFORM.has_windows_names else re.NOFLAG)
"""Git sets ``core.ignoreCase`` on Windows."""
_split_pattern = re.compile(r"(?<![^/])\*{2,}(?:/|\Z)|\*+|\[[!^]?+\]?+(?>\[:\w+:\]|\\.|[^\]])*+\]|\\.|.").findall
_split_set = re.compile(r"\[:(\w+):\]|(\\?.)(?:-(\\?.))?").findall
_find_pattern = re.compile(r"(?:\\.|[^ ]| +(?=[^ ]))*").match
"""Spaces at the end count only after a backslash."""
_find_excludes_file = re.compile(r'^\s*excludesfile\s*=\s*"?(.*?)"?\s*$', re.IGNORECASE | re.MULTILINE).findall


class Rule(NamedTuple):
    """One line of a ``.gitignore``."""

    source: Path
    pattern: re.Pattern[str]
    """For absolute paths."""
    is_for_folders: bool
    ignores: bool

    def matches(self, path: Path, *, is_folder: bool) -> bool:
        """Return whether it names this path itself. Git never looks into an ignored folder."""
        return (is_folder or not self.is_for_folders) and bool(self.pattern.fullmatch(from_system(path.as_posix())))


def find_source(rules: list[Rule], path: Path, *, is_folder: bool) -> Path | None:
    """Return the file whose rule ignores an absolute path; None if the path is not ignored. The last rule counts."""
    rule = next((each for each in reversed(rules) if each.matches(path, is_folder=is_folder)), None)
    return rule.source if rule is not None and rule.ignores else None


def shorten(source: Path, start: Path) -> str:
    """Return the path of a file with rules from a folder, for messages."""
    try:
        return from_system(os.path.relpath(source, start))
    except ValueError:  # it is on another drive
        return str(source)


class Ignored:
    """The rules for the files below a folder, which need not exist. Rules for the folder itself do not count."""

    def __init__(self, root: Path) -> None:
        self._root, self._absolute = root, root.resolve()
        self._rules = {Path(): read_outer_rules(self._absolute) + read_rules(self._absolute)}

    def find_source(self, file: Path) -> Path | None:
        """Return the file whose rule ignores a file or one of its folders; None if Git does not ignore it."""
        inner = file.relative_to(self._root)
        for path in (*reversed(inner.parents[:-1]), inner):
            if source := find_source(self._rules[path.parent], self._absolute / path, is_folder=path != inner):
                return source
            if path != inner and path not in self._rules:
                self._rules[path] = self._rules[path.parent] + read_rules(self._absolute / path)
        return None


def read_rules(folder: Path, source: Path | None = None) -> list[Rule]:
    """Return the rules of a file for the paths below an absolute folder, by default those of its ``.gitignore``."""
    source = source or folder / ".gitignore"
    if not source.is_file():
        return []
    content = source.read_bytes()
    is_wide = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # PowerShell writes it; its author means the same
    text = content.decode("utf-16" if is_wide else "utf-8-sig", "replace" if is_wide else "surrogateescape")
    found = (_find_pattern(line) for line in text.replace("\r\n", "\n").split("\n") if not line.startswith("#"))
    return [_parse(each[0], folder, source) for each in found if each and each[0].strip("!/")]


def read_outer_rules(folder: Path) -> list[Rule]:
    """Return the rules from outside an absolute folder: of the user, of its repository, and of the folders above."""
    above = [folder, *folder.parents]
    root = next((each for each in above if (each / ".git").exists()), None)
    rules = read_rules(root or folder, _find_user_file(root))
    if root is not None:
        rules += read_rules(root, _find_repository(root) / "info/exclude")
        above = above[: above.index(root) + 1]
    return rules + [rule for each in reversed(above[1:]) for rule in read_rules(each)]


def _find_repository(root: Path) -> Path:
    """Return the folder with the settings of a repository. A work tree or a submodule has only a file that names it."""
    found = root / ".git"
    if found.is_file():
        found = root / os.fsdecode(found.read_bytes()).removeprefix("gitdir:").strip()
    common = found / "commondir"
    return found / os.fsdecode(common.read_bytes()).strip() if common.is_file() else found


def _find_user_file(root: Path | None) -> Path:
    """Return ``core.excludesFile``."""
    home = Path(os.environ.get("HOME") or os.path.expanduser("~"))  # Path.home raises for a user without a home
    settings = Path(os.environ.get("XDG_CONFIG_HOME") or home / ".config", "git")
    found = str(settings / "ignore")
    config_files = [settings / "config", home / ".gitconfig"]
    if root:
        config_files.append(_find_repository(root) / "config")
    for each in config_files:
        with suppress(OSError):
            *_, found = found, *_find_excludes_file(os.fsdecode(each.read_bytes()))
    return Path(os.path.expanduser(found))


def _parse(line: str, folder: Path, source: Path) -> Rule:
    pattern = line.removeprefix("!").removesuffix("/")
    start = re.escape(from_system(folder.as_posix()).rstrip("/")) + ("/" if "/" in pattern else "/(?:.*/)?")
    expression = start + "".join(_translate(pattern.removeprefix("/")))
    return Rule(source, re.compile(expression, _FLAGS), line.endswith("/"), not line.startswith("!"))


def _translate(pattern: str) -> Iterator[str]:
    parts = _split_pattern(pattern)
    for place, part in enumerate(parts):
        if part.startswith("**") and part.endswith("/"):
            yield "(?:.*/)?"
        elif part.startswith("*"):
            is_all_below = len(part) > 1 and place == len(parts) - 1 and (place == 0 or parts[place - 1].endswith("/"))
            yield ".+" if is_all_below else "[^/]*"
        elif part == "?":
            yield "[^/]"
        elif part in ("[", "\\"):  # such a pattern is invalid, and matches nothing
            yield "(?!)"
        else:
            yield _translate_set(part[1:-1]) if part.startswith("[") else re.escape(part[-1])


def _translate_set(text: str) -> str:
    is_negated = text.startswith(("!", "^"))
    members = ""
    for name, first, last in _split_set(text[is_negated:]):
        members += _CLASSES.get(name, "") if name else re.escape(first[-1])
        members += f"-{re.escape(last[-1])}" if last and last[-1] > first[-1] else ""
    return f"(?!/)[{'^' if is_negated else ''}{members}]" if members else "(?!)"
