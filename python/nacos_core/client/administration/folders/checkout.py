"""Refuses folders that are not what their author meant: wrongly rooted, incomplete, or linked to other files."""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from nacos_core.client.administration.git_ignore import Ignored, shorten
from nacos_core.common.names import DEFAULT_GROUP, Key
from nacos_core.common.windows_names import is_reserved
from nacos_core.common.wording import Message, Parameter, action
from nacos_core.config_folders.folder import SeedFolder, is_file_name, is_notes, is_stray, locate_common, locate_configs
from nacos_core.domain.config.archive import METADATA_V2
from nacos_core.errors import SettingsError
from nacos_core.system.platforms import PLATFORM

_GIT_SECONDS: Final = 60
_KEEP: Final = ".gitkeep"

_REMOVE: Final = action("config remove")


def check_root(root: Path) -> None:
    """Raise ``SettingsError`` for the folder of one namespace, whose configurations would count as those of public."""
    for path in (Path(os.path.abspath(root)), root.resolve()):
        if path.parent.name == "namespaces" and not (path / "namespaces").exists():
            remedy = t"name {path.parents[1]}, with {Parameter('namespace', path.name)}"
            raise SettingsError(t"{root} is the folder of one namespace, and would be taken for public: {remedy}")


def check_links(folder: SeedFolder) -> None:
    """Raise ``SettingsError`` if a link leaves the repository. A pull request could publish any file of a pipeline."""
    root = folder.path.resolve()
    top = _find_repository(root) or root
    files = {*folder.paths.values(), *folder.value_paths.values()}
    # Any other file lies where its folder does.
    for path in sorted({each if each.is_symlink() else each.parent for each in files}):
        target = path.resolve()
        if not target.is_relative_to(top) or ".git" in target.relative_to(top).parts:
            raise SettingsError(f"{path} leads to {target}, which is not one of the files of {top}: copy it instead")
    for path in _list_tracked(folder.path, "--stage", b"120000 "):
        if not path.is_symlink() and path in folder.paths.values():
            remedy = "check it out with `git config core.symlinks true`, or commit a copy instead"
            raise SettingsError(f"{path} is a link in Git, but here a file with the name of its target: {remedy}")


def check_no_links(base: Path, root: Path) -> None:
    """Raise ``SettingsError`` for a link to or in ``base``. Writing through it would change another configuration."""
    for path in (base, *base.glob("*"), *base.glob("*/*"), *base.parent.glob("values.y*ml")):
        if not path.name.startswith(".#") and (target := path.resolve()) != root.resolve() / path.relative_to(root):
            raise SettingsError(f"{path} leads to {target}, and an export writes through no links: use another folder")


def find_kept(folder: SeedFolder, absent: list[Key]) -> dict[Key, Message]:
    """Return the configurations without a file that ``--prune`` must keep, each with the reason."""
    ignored, kept = Ignored(folder.path), dict[Key, Message]()
    for key in absent:
        places = _list_places(folder, key)
        if source := next(filter(None, map(ignored.find_source, places)), None):
            kept[key] = t"{shorten(source, Path())} ignores its file. To remove it, use {_REMOVE}"
        elif key in folder.items:
            kept[key] = f"{folder.bases[key] / METADATA_V2} lists it. To remove it, delete its item as well"
        elif not places:  # Git may have the file, and have failed to check it out
            kept[key] = t"Windows cannot have a file with its name. To remove it, use {_REMOVE}"
    return kept


def _list_places(folder: SeedFolder, key: Key) -> list[Path]:
    """Return the files in which a folder could have a configuration."""
    namespace, group, data_id = key
    if PLATFORM.has_windows_names and any(map(is_reserved, key)):
        return []
    bases = [locate_configs(folder.path, namespace), *(it for it in folder.common if namespace in folder.common[it])]
    names = [Path(group, data_id), *([Path(data_id)] if group == DEFAULT_GROUP else [])]
    return [base / name for base in bases for name in names if name.parts]


def find_doubts(folder: SeedFolder, removed: list[Key]) -> Iterator[Message]:
    """Yield the reasons to believe that the folder lacks these configurations only by accident."""
    filled = {key[0] for key in folder.seeds.configs}
    for namespace in sorted({key[0] for key in removed}):
        base = locate_configs(folder.path, namespace)
        if namespace not in filled and not (base / _KEEP).exists():
            yield f"{base} has no configurations. To remove all of {namespace}, create the file {base / _KEEP}"
    left_out = _list_tracked(folder.path, "-t", b"S ") if removed else set()
    for path in sorted(left_out):
        if path.is_relative_to(locate_common(folder.path)):  # its namespaces may be unknown
            yield f"{path} is in Git, but a sparse checkout has left it out"
            return
    for key in removed:
        for path in _list_places(folder, key):
            if os.path.isfile(path):
                is_read = is_file_name(key[1]) and is_file_name(key[2]) and not (is_notes(key[2]) or is_stray(key[2]))
                why = "its name differs only in case" if is_read else "files with such names are ignored"
                yield t"{'/'.join(key)} has the file {path}, but {why}. To remove it, use {_REMOVE}"
            elif path in left_out:
                yield f"{path} is in Git, but a sparse checkout has left it out"


def list_uncommitted(root: Path) -> set[Path]:
    """Return the files of a folder whose contents Git could not bring back, except for those that it ignores."""
    return _list_tracked(root, "--modified --others --exclude-standard", b"") - {root}


def is_in_repository(root: Path) -> bool:
    """Return whether Git may have the files of a folder."""
    return _find_repository(root.resolve()) is not None


def _find_repository(path: Path) -> Path | None:
    return next((each for each in (path, *path.parents) if (each / ".git").exists()), None)


def _list_tracked(root: Path, options: str, start: bytes) -> set[Path]:
    """Return the files whose lines have this start in the output of ``git ls-files`` with options."""
    command = ["git", "-c", "core.fsmonitor=false", "ls-files", *options.split(), "-z"]
    try:
        listed = subprocess.run(command, cwd=root, capture_output=True, timeout=_GIT_SECONDS, check=False).stdout
    except FileNotFoundError, PermissionError:  # this user has no Git, so it has not made this folder
        return set()
    except subprocess.TimeoutExpired:
        raise SettingsError(f"`git ls-files` in {root} takes more than {_GIT_SECONDS} s") from None
    lines = (line.removeprefix(start) for line in listed.split(b"\0") if line.startswith(start))
    return {root / os.fsdecode(line.rpartition(b"\t")[2]) for line in lines}
