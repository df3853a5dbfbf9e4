"""Tells which files Git ignores, without Git, and also outside a repository (see the manual page gitignore)."""

import os
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from nacos_core.common.text_files import NotText, decode_chunks, from_system
from nacos_core.errors import SettingsError
from nacos_core.system.platforms import PLATFORM

_strip_end = re.compile(r"(?<!\\) *\r?$|\r$").sub
_find_excludes_file = re.compile(r'^\s*excludesfile\s*=\s*"?(.*?)"?\s*$', re.IGNORECASE | re.MULTILINE).findall


class Rule(NamedTuple):
    """One line of a ``.gitignore``."""

    source: Path
    folder: Path
    """The absolute folder to which the pattern is relative."""
    is_match: Callable[[bytes], bool]
    ignores: bool
    """False: it begins with ``!``, and includes its matches again."""
    is_for_folders: bool

    def matches(self, path: Path, *, is_folder: bool) -> bool:
        """Return whether it names this path itself. Git never looks into an ignored folder."""
        name = from_system(path.relative_to(self.folder).as_posix())
        return (is_folder or not self.is_for_folders) and self.is_match(name.encode(errors="surrogateescape"))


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
    try:  # Git cannot read the UTF-16 of PowerShell, but its author means the same
        lines = "".join(decode_chunks([source.read_bytes()])).split("\n")
    except NotText as error:
        raise SettingsError(f"{source} is {error}") from None
    lines = [_strip_end("", each) for each in lines if not each.startswith("#")]
    return [_read_rule(source, folder, each) for each in lines if each.strip("!/")]


def _read_rule(source: Path, folder: Path, line: str) -> Rule:
    from wcmatch import glob

    pattern = re.sub(r"\*{3,}", "**", line.removeprefix("!").removesuffix("/"))
    pattern = pattern.removeprefix("/") if "/" in pattern else f"**/{pattern}"
    pattern += "/*" if pattern.endswith("/**") else ""  # for Git, `a/**` is not `a` itself
    flags = glob.GLOBSTAR | glob.DOTGLOB | glob.FORCEUNIX | (glob.IGNORECASE if PLATFORM.has_windows_names else 0)
    is_match = glob.compile(pattern.encode(errors="surrogateescape"), flags=flags).match
    return Rule(source, folder, is_match, ignores=not line.startswith("!"), is_for_folders=line.endswith("/"))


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
