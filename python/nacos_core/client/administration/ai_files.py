"""Chooses the files that ``ai publish`` sends from a folder or an archive, and notes why it skips the others."""

import os
import stat
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.client.administration import git_ignore
from nacos_core.client.administration.files import read_bytes
from nacos_core.common.text_files import from_system
from nacos_core.domain.ai import archives, private_files
from nacos_core.errors import InvalidParameter
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.domain.ai.files import Files, Modes

_SECRET: Final = "may hold secrets"


class Selection:
    """The files of a new version.

    Args:
        main: path of the main file, which is never skipped.
    """

    def __init__(self, main: str) -> None:
        self._main = main
        self.files: Files = {}
        self.modes: Modes = {}
        self.skipped: dict[str, str] = {}
        """The reason by path. A folder ends with a slash."""

    def read_archive(self, content: bytes) -> None:
        """Take the folder with the main file from a zip archive."""
        files, modes = archives.unpack_with_modes(content)
        packages = archives.split(files, self._main)
        if len(packages) != 1:
            raise InvalidParameter(f"it must have one folder with {self._main}, but has {len(packages)}")
        [(folder, own)] = packages.items()
        self.skipped = {path: f"outside {folder}" for path in files if not path.startswith(folder)}
        for path, each in own.items():
            self._add(path, each, modes.get(folder + path))

    def read_folder(self, folder: Path) -> None:
        """Take the files of a folder. A link counts as a copy if its target is among them."""
        root = folder.resolve()
        # A rule from outside that ignores the main file hides the whole folder from Git, such as "build/**".
        outer = [each for each in git_ignore.read_outer_rules(root) if not self._hides_main(each, root)]
        found = dict[str, os.stat_result]()
        self._scan(root, root, outer, found)
        links = {
            path: Path(os.path.realpath(root / path)) for path, status in found.items() if stat.S_ISLNK(status.st_mode)
        }
        plain = {root / path: status for path, status in found.items() if stat.S_ISREG(status.st_mode)}
        for path in found:
            if (target := links.get(path, root / path)) not in plain:
                raise InvalidParameter(
                    f"{path} is a link or a special file, and leads to no file that is sent:"
                    " copy the content instead, or add it to .gitignore"
                )
            found[path] = plain[target]
        archives.check_sizes([(from_system(path), status.st_size) for path, status in found.items()])
        for name, status in found.items():
            path, target = from_system(name), links.get(name, root / name)
            content = read_bytes(target)
            if private_files.is_secret(target.name, content):
                self.skipped[path] = _SECRET
            else:
                self._add(path, content, bool(status.st_mode & stat.S_IXUSR) if PLATFORM.has_file_modes else None)

    def _hides_main(self, rule: git_ignore.Rule, root: Path) -> bool:
        return rule.ignores and rule.matches(root / self._main, is_folder=False)

    def _scan(self, root: Path, folder: Path, rules: list[git_ignore.Rule], found: dict[str, os.stat_result]) -> None:
        rules = rules + git_ignore.read_rules(folder)
        for each in sorted(folder.iterdir()):
            path, status = each.relative_to(root).as_posix(), each.lstat()
            is_folder = stat.S_ISDIR(status.st_mode) and each.resolve() == each  # a junction of Windows is a link
            reason = _find_reason(path)
            if (
                not reason
                and path != self._main
                and (source := git_ignore.find_source(rules, each, is_folder=is_folder))
            ):
                reason = f"ignored by {git_ignore.shorten(source, root)}"
            if reason:
                self.skipped[from_system(f"{path}/" if is_folder else path)] = reason
            elif is_folder:
                self._scan(root, each, rules, found)
            else:
                found[path] = status

    def _add(self, path: str, content: bytes, is_executable: bool | None) -> None:
        if reason := _find_reason(path, content):
            self.skipped[path] = reason
            return
        self.files[path] = content
        if is_executable is not None:
            self.modes[path] = is_executable


def _find_reason(path: str, content: bytes = b"") -> str:
    """Return why a file is never sent; an empty text for other files."""
    if private_files.is_secret(path, content):
        return _SECRET
    if private_files.is_of_repository(path):
        return "version control"
    return "generated" if archives.is_system_file(path) or "__pycache__" in path.split("/") else ""
