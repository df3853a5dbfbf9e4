"""Start data from a folder, read again after its files have changed.

The folder contains ``configs/DATA_ID`` and ``configs/GROUP/DATA_ID``, ``values.yaml``, ``services.yaml``, and
``namespaces/ID/`` with the same inside. The ``configs`` in ``common/NAME/`` belong to each namespace in its
``namespaces.yaml``. An unpacked export of configurations can be used as ``configs``. An item of its metadata may
have a ``content``, for configurations whose name or content does not fit a file.
"""

import logging
import os
import re
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import msgspec

from nacos_core import limits
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key
from nacos_core.common.text_files import NotText, decode
from nacos_core.config_folders.filling import find_fillable
from nacos_core.config_folders.reading import Seeds, check_config, check_namespace, describe, located, read_services
from nacos_core.config_folders.values import SeedValue, ValueKey, read_namespaces, read_values
from nacos_core.domain.config import archive, metadata_yaml
from nacos_core.domain.config.archive import ArchivedConfig
from nacos_core.domain.config.metadata_yaml import MetadataIllegal
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import SettingsError
from nacos_core.formats import spaces
from nacos_core.formats.content_types import format_of, type_of_name
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Tolerance

if TYPE_CHECKING:
    import yaml


_logger = logging.getLogger(__name__)

BLANK_REMEDY: Final = "Servers refuse blank configurations: add a comment to the file, or delete it"
EXPORTS_FILE: Final = ".exported.json"
"""Only applies read it."""
_CONFIGS: Final = "configs"
_NAMESPACES: Final = "namespaces"
_SERVICES: Final = ("services.yaml", "services.yml")
_VALUES: Final = ("values.yaml", "values.yml")
_COMMON: Final = "common"
_MEMBERS: Final = ("namespaces.yaml", "namespaces.yml")
_METADATA: Final = (archive.METADATA_V1, archive.METADATA_V2)
_BYTES_MAX: Final = limits.CONTENT_CHARACTERS_MAX * 4
"""Maximum size of a file: a character takes up to 4 bytes in UTF-8."""
_ZIP_START: Final = b"PK\x03\x04"
_is_ignored = re.compile(
    r"\.DS_Store|Thumbs\.db|desktop\.ini|\._.*"  # macOS and Windows
    r"|\.git.*|\.\..*"  # git; links of mounted Kubernetes volumes
    r"|\..*\.sw[a-z]|.*\.kate-swp|.*~|~\$.*|#.*#|\.#.*|\.~lock.*|.*___jb_(tmp|old)___|\.goutputstream-.*"  # editors
).fullmatch
_is_readme = re.compile(r"(readme|license).*", re.IGNORECASE).fullmatch
is_notes = re.compile(r"readme(\.(md|txt|rst|adoc))?", re.IGNORECASE).fullmatch
"""Among configurations, such a file is one only if the metadata lists it."""
is_stray = re.compile(r".+\.(orig|rej|bak)").fullmatch
"""Git, patch and editors leave such files. The same holds for them, but whoever skips one says so."""
STRAY_REMEDY: Final = "To publish it, give it an item in .metadata.yml"
_is_like_metadata = re.compile(r"\.meta(data)?\.ya?ml", re.IGNORECASE).fullmatch


class _File(NamedTuple):
    """A file with start data."""

    namespace: str
    """Empty below ``common``."""
    base: Path
    """The ``configs`` folder that it is in, or beside."""
    group: str
    """Empty for files that are no configurations."""
    stamp: tuple[int, ...]
    """Changes with the content."""


class _Scan(NamedTuple):
    """Files of a folder, and mistakes in its layout."""

    files: dict[Path, _File]
    namespaces: list[str]
    mistakes: list[str]


class Update(NamedTuple):
    """Start data after a change of the folder."""

    seeds: Seeds
    mistakes: list[str]
    """Mistakes that are new. Data of wrong files stays as it was."""


class SeedFolder:
    """A folder with start data.

    Args:
        is_for_plan: the caller reports ``blank``, ``stray`` and the references in files that are no templates.
    """

    def __init__(self, path: str | os.PathLike[str], *, is_for_plan: bool = False) -> None:
        self.path = Path(path)
        self._is_for_plan = is_for_plan
        self.seeds = Seeds()
        """The current start data."""
        self.paths: dict[Key, Path] = {}
        """The file that has the content of each configuration."""
        self.items: dict[Key, dict[str, str]] = {}
        """The items of all ``.metadata.yml``, also those without a configuration."""
        self.bases: dict[Key, Path] = {}
        """The ``configs`` folder that has the content or the item of each configuration."""
        self.common: dict[Path, list[str]] = {}
        """The namespaces of each ``configs`` folder below ``common``."""
        self.value_paths: dict[str, Path] = {}
        """The file with the values of each namespace that has one."""
        self.blank: list[Key] = []
        """Configurations that are skipped, because their files are blank and servers refuse blank contents."""
        self.stray: list[Path] = []
        """Files among the configurations that are skipped, because they look like backups."""
        self._latest = self._loaded = _Scan({}, [], [])
        self._texts: dict[Path, str] = {}
        """Contents of configurations, and metadata."""
        self._services: dict[Path, dict[Key, tuple[Instance, ...]]] = {}
        self._values: dict[Path, dict[ValueKey, SeedValue]] = {}
        self._members: dict[Path, list[str]] = {}
        self._unreadable: dict[Path, str] = {}
        """Mistakes in single files."""
        self._mistakes: list[str] = []
        """All current mistakes."""

    def read(self) -> Seeds:
        """Read all files.

        Raises:
            SettingsError: something is wrong. The message lists all mistakes with their files.
        """
        self._latest = _scan(self.path)
        self._load(self._latest)
        if len(self._mistakes) > 1:
            raise SettingsError("\n  ".join([f"{len(self._mistakes)} mistakes in {self.path}:", *self._mistakes]))
        if self._mistakes:
            raise SettingsError(self._mistakes[0])
        return self.seeds

    def refresh(self) -> Update | None:
        """Read the changed files. Return None if there are none.

        Editors write, rename and delete files in several steps, so nothing is read until two calls find the same files.
        """
        try:
            found = _scan(self.path)
        except SettingsError as error:  # the folder is missing, perhaps only for a moment
            found = self._loaded._replace(mistakes=[str(error)])
        is_settled, self._latest = found == self._latest, found
        if not is_settled or found == self._loaded:
            return None
        known = self._mistakes
        self._load(found)
        return Update(self.seeds, [text for text in self._mistakes if text not in known])

    def _load(self, found: _Scan) -> None:
        for path in self._loaded.files.keys() - found.files.keys():
            for read in (self._texts, self._services, self._values, self._members, self._unreadable):
                read.pop(path, None)
        for path, file in found.files.items():
            if file != self._loaded.files.get(path):
                self._unreadable.pop(path, None)
                try:
                    self._read(path, file)
                except SettingsError as error:
                    self._unreadable[path] = str(error)
        self._loaded = found
        self._mistakes = [*found.mistakes, *self._unreadable.values()]
        services = {key: instances for file in self._services.values() for key, instances in file.items()}
        known, known_stray = set(self.blank), set(self.stray)
        values = {key: value for file in self._values.values() for key, value in file.items()}
        self.value_paths = {found.files[path].namespace: path for path in self._values}
        self.common = {found.files[path].base: members for path, members in self._members.items()}
        members = (each for listed in self.common.values() for each in listed if each != DEFAULT_NAMESPACE)
        self.seeds = Seeds(self._join_configs(), services, tuple(dict.fromkeys((*found.namespaces, *members))), values)
        self._mistakes = list(dict.fromkeys(self._mistakes))  # a common file is read for each of its namespaces
        for key in self.blank:
            if not self._is_for_plan and key not in known:
                _logger.warning("%s is blank and is skipped. %s", self.paths[key], BLANK_REMEDY)
        for path in self.stray:
            if not self._is_for_plan and path not in known_stray:
                _logger.warning("%s looks like a backup and is skipped. %s", path, STRAY_REMEDY)

    def _read(self, path: Path, file: _File) -> None:
        text = _read_text(path)
        if file.group or path.name in _METADATA:
            self._texts[path] = text
            return
        with located(str(path)):
            if path.name in _VALUES:
                self._values[path] = read_values(file.namespace, _parse_yaml(text), allows_secrets=False)
            elif path.name in _MEMBERS:
                self._members[path] = read_namespaces(_parse_yaml(text))
            elif text.strip():
                self._services[path] = read_services(file.namespace, _parse_yaml(text))
            else:
                raise ValueError("it is empty. Delete it if there are no services")

    def _join_configs(self) -> dict[Key, ArchivedConfig]:
        folders: dict[tuple[str, Path], dict[Path, str]] = {}
        for path, text in self._texts.items():
            file = self._loaded.files[path]
            namespaces = [file.namespace] if file.namespace else self.common.get(file.base, [])
            for namespace in namespaces:
                folders.setdefault((namespace, file.base), {})[path] = text
        self.paths, self.items, self.bases, self.blank, self.stray = {}, {}, {}, [], []
        joined: dict[Key, ArchivedConfig] = {}
        for (namespace, base), texts in folders.items():
            joined |= self._join_folder(namespace, base, texts)
        return joined

    def _join_folder(self, namespace: str, base: Path, texts: dict[Path, str]) -> dict[Key, ArchivedConfig]:
        """Return the configurations that one ``configs`` folder gives to a namespace."""
        metadata = {path: text for path, text in texts.items() if not self._loaded.files[path].group}
        path = base / archive.METADATA_V2
        items = self._read_items(namespace, path, texts) if path in texts else {}
        contents = self._find_contents(namespace, base, texts, items)
        described = self._join_metadata(namespace, contents, metadata if contents else {}, items)
        joined = {}
        for (group, data_id), text in contents.items():
            key = (namespace, group, data_id)
            if not text.strip() and key not in self.seeds.configs:
                self.blank.append(key)
                continue
            config = described.get((group, data_id)) or ArchivedConfig(group, data_id, text)
            try:
                if config != self.seeds.configs.get(key):
                    with located(str(self.paths[key])):
                        check_config(key, config)
                        self._check_references(base, config)
            except SettingsError as error:
                self._mistakes.append(str(error))
                if key not in self.seeds.configs:
                    continue
                config = self.seeds.configs[key]
            joined[key] = config
        return joined

    def _check_references(self, base: Path, config: ArchivedConfig) -> None:
        """Raise ``ValueError`` if a program would get a reference as its text, and no item says that this is meant."""
        if self._is_for_plan or config.values:
            return
        if found := find_fillable(
            config.content, format_of(config.data_id, config.type or type_of_name(config.data_id))
        ):
            item = f"{{dataId: {config.data_id}, group: {config.group}, values: true}}"
            raise ValueError(
                f"it is not marked as a template, so clients would get {found} as it is written. Add {item} to "
                f"the list `metadata` in {base / archive.METADATA_V2}, or `values: false` to keep the text"
            )

    def _find_contents(
        self, namespace: str, base: Path, texts: dict[Path, str], items: dict[Key, dict[str, str]]
    ) -> dict[tuple[str, str], str]:
        """Keep the items and the paths of one ``configs`` folder, and return its contents by group and data id."""
        metadata = base / archive.METADATA_V2
        found = [(key, metadata, item.get("content")) for key, item in items.items()]
        for path, text in texts.items():
            key = (namespace, self._loaded.files[path].group, path.name)
            if key[1] and (key in items or not (is_notes(path.name) or is_stray(path.name))):
                found.append((key, path, text))
            elif is_stray(path.name) and path not in self.stray:
                self.stray.append(path)
        contents = {}
        for key, path, content in found:
            if self.bases.setdefault(key, base) != base or (content is not None and key in self.paths):
                other = self.paths.get(key, self.bases[key] / archive.METADATA_V2)
                self._mistakes.append(f"{path}: configuration {describe(key)} is in {other} as well")
            elif content is not None:
                self.paths[key], contents[key[1:]] = path, content
        self.items |= items
        return contents

    def _read_items(self, namespace: str, path: Path, texts: dict[Path, str]) -> dict[Key, dict[str, str]]:
        items = {}
        try:
            for item in metadata_yaml.read(texts[path]):
                key = (namespace, item.get("group", ""), item.get("dataId", ""))
                if key in items and all(key):
                    self._mistakes.append(f"{path}: {'/'.join(key[1:])} has two items: keep one of them")
                items[key] = item
        except MetadataIllegal as error:
            self._mistakes.append(f"{path}: {error}")
        return items

    def _join_metadata(
        self,
        namespace: str,
        texts: dict[tuple[str, str], str],
        metadata: dict[Path, str],
        items: dict[Key, dict[str, str]],
    ) -> dict[tuple[str, str], ArchivedConfig]:
        """Return the configurations that the metadata of an unpacked export describes."""
        if not metadata:
            return {}
        try:
            found = archive.read_unpacked(
                texts, {path.name: text for path, text in metadata.items()}, [*items.values()]
            )
        except MetadataIllegal as error:
            self._mistakes.append(f"{next(reversed(metadata))}: {error}")
            known = self.seeds.configs
            return {
                key: msgspec.structs.replace(known[namespace, *key], content=text)
                for key, text in texts.items()
                if (namespace, *key) in known
            }
        return {(each.group, each.data_id): each for each in found.configs}


def locate_configs(root: Path, namespace: str) -> Path:
    """Return the folder for the configurations of a namespace."""
    return (root if namespace == DEFAULT_NAMESPACE else root / _NAMESPACES / namespace) / _CONFIGS


def locate_values(root: Path, namespace: str) -> Path:
    """Return the usual file for the values of a namespace."""
    return locate_configs(root, namespace).with_name(_VALUES[0])


def locate_common(root: Path) -> Path:
    """Return the folder for the configurations that several namespaces have."""
    return root / _COMMON


def is_file_name(name: str) -> bool:
    """Return whether a group or a data id can be the name of a file or folder that is read."""
    return (
        not (_is_ignored(name) or _is_like_metadata(name))
        and name != "."
        and "/" not in name
        and len(name.encode()) <= 255
    )


def is_file_content(content: str) -> bool:
    """Return whether a file with this content is read as it was written."""
    try:
        return not content.encode().startswith(_ZIP_START) and decode(content.encode()).text == content
    except NotText:
        return False


def _scan(root: Path) -> _Scan:
    """Find the files of a seed folder.

    Raises:
        SettingsError: it is not a seed folder.
    """
    found = _Scan({}, [], [])
    try:
        names = os.listdir(root)
        if not {_CONFIGS, _NAMESPACES, _COMMON, *_SERVICES, *_VALUES}.intersection(names):
            advice = f"create {_CONFIGS}/, {_SERVICES[0]} or {_NAMESPACES}/ in it"
            if any(name in names for name in _METADATA):
                advice = f"it looks like an unpacked export, so move its content to {root / _CONFIGS}"
            raise SettingsError(f"the seed folder {root} has no start data: {advice}")
        _scan_namespace(root, DEFAULT_NAMESPACE, found, is_root=True)
    except OSError as error:
        raise SettingsError(f"cannot read the seed folder {error.filename}: {error.strerror}") from None
    return found


def _scan_namespace(folder: Path, namespace: str, found: _Scan, *, is_root: bool = False) -> None:
    """Scan the folder of a namespace; without a namespace, one below ``common``."""
    kinds = (_SERVICES, _VALUES) if namespace else (_MEMBERS,)  # each has several names, of which one may be used
    scanners = {_NAMESPACES: _scan_created, _COMMON: _scan_common} if is_root else {}
    taken: dict[tuple[str, ...], Path] = {}
    for path, is_folder in _entries(folder, found):
        kind = next((names for names in kinds if path.name in names), None)
        if is_folder and path.name == _CONFIGS:
            _scan_configs(path, namespace, found)
        elif is_folder and path.name in scanners:
            _scan_each(path, scanners[path.name], found)
        elif is_folder or kind is None:
            if not (_is_readme(path.name) or is_stray(path.name)) and not (is_root and path.name == EXPORTS_FILE):
                found.mistakes.append(_explain_unused(path, namespace, kinds, scanners))
        elif kind in taken:
            found.mistakes.append(f"{path} is not used, because there is {taken[kind]} as well: keep one of them")
        else:
            taken[kind] = path
            _add(path, namespace, folder / _CONFIGS, "", found)


def _explain_unused(path: Path, namespace: str, kinds: Iterable[tuple[str, ...]], folders: Iterable[str]) -> str:
    """Return the mistake of an unknown entry, with the entries that its folder may have."""
    known = [f"{_CONFIGS}/", *(names[0] for names in kinds), *(f"{name}/" for name in folders)]
    return f"{path} is not used: {'a seed' if namespace else 'a common'} folder contains {', '.join(known)}"


def _scan_each(parent: Path, scan: Callable[[Path, _Scan], None], found: _Scan) -> None:
    """Scan the folders in ``namespaces`` or in ``common``."""
    for path, is_folder in _entries(parent, found):
        if is_folder:
            scan(path, found)
        elif not _is_readme(path.name):
            subject = "namespace" if parent.name == _NAMESPACES else "set of namespaces"
            found.mistakes.append(f"{path} is not a folder, but {parent} contains one folder for each {subject}")


def _scan_common(folder: Path, found: _Scan) -> None:
    """Scan configurations that several namespaces have. Without one of its parts, --prune would remove them."""
    if (folder / _CONFIGS).is_dir() and any((folder / each).is_file() for each in _MEMBERS):
        _scan_namespace(folder, "", found)
    else:
        found.mistakes.append(f"{folder} needs {_CONFIGS}/, and {_MEMBERS[0]} with a list such as [dev, prod]")


def _scan_created(folder: Path, found: _Scan) -> None:
    """Scan the folder of a namespace that is named after its id."""
    try:
        with located(str(folder)):
            check_namespace(folder.name)
    except SettingsError as error:
        found.mistakes.append(str(error))
        return
    found.namespaces.append(folder.name)
    _scan_namespace(folder, folder.name, found)


def _scan_configs(folder: Path, namespace: str, found: _Scan) -> None:
    def add(path: Path, group: str) -> None:
        if group and _is_like_metadata(path.name):
            found.mistakes.append(f"{path} is not read as metadata: that file is {folder / archive.METADATA_V2}")
        else:
            _add(path, namespace, folder, group, found)

    for path, is_folder in _entries(folder, found):
        if not is_folder:
            add(path, "" if path.name in _METADATA else DEFAULT_GROUP)
            continue
        for inner, is_inner_folder in _entries(path, found):
            if is_inner_folder:
                found.mistakes.append(f"{inner} is nested too deeply: configurations are {folder}/GROUP/DATA_ID")
            else:
                add(inner, path.name)


def _entries(folder: Path, found: _Scan) -> Iterator[tuple[Path, bool]]:
    """Yield the path of each entry, and whether it is a folder. Skip files of operating systems and editors."""
    with os.scandir(folder) as entries:
        for entry in sorted(entries, key=lambda entry: entry.name):
            if _is_ignored(entry.name):
                continue
            is_folder = entry.is_dir()
            if is_folder or entry.is_file():
                yield Path(entry.path), is_folder
            elif entry.is_symlink():
                found.mistakes.append(f"{entry.path} is a link to a file that does not exist")
            else:
                found.mistakes.append(f"{entry.path} is not a regular file")


def _add(path: Path, namespace: str, base: Path, group: str, found: _Scan) -> None:
    try:
        status = path.stat()
    except FileNotFoundError:  # deleted since the folder was listed
        return
    found.files[path] = _File(namespace, base, group, (status.st_mtime_ns, status.st_size, status.st_ino))


def _read_text(path: Path) -> str:
    try:
        with path.open("rb") as file:
            data = file.read(min(os.fstat(file.fileno()).st_size, _BYTES_MAX) + 1)
    except OSError as error:
        raise SettingsError(f"cannot read {path}: {error.strerror}") from None
    if len(data) > _BYTES_MAX:
        raise SettingsError(f"{path} is larger than {_BYTES_MAX} bytes")
    if data.startswith(_ZIP_START):
        raise SettingsError(f"{path} is a zip archive: unpack it")
    try:
        text, note = decode(data)
    except NotText as error:
        raise SettingsError(f"{path} is {error}") from None
    if note:
        _logger.info("%s: %s", path, note)
    return text


def _parse_yaml(text: str) -> Any:
    """Parse YAML. All values stay texts, so that a version ``1.10`` does not become the number 1.1.

    Raises:
        ValueError: the text is not YAML.
    """
    import yaml

    from nacos_core.formats.yaml_reader import read_yaml

    try:
        loaded = yaml.load(text, _loader())
        if spaces.has_odd_space(text) and (found := list(spaces.find_in_yaml(text, read_yaml(text, Tolerance.ANY)))):
            raise spaces.refuse(text, min(found))
        return loaded
    except yaml.MarkedYAMLError as error:
        number = error.problem_mark.line + 1 if error.problem_mark else 1
        raise ValueError(spaces.add_hint(Malformed(f"line {number}: {error.problem}", number), text)) from None
    except yaml.YAMLError as error:
        raise ValueError(" ".join(str(error).split())) from None
    except RecursionError:
        raise ValueError("it is nested too deeply") from None


@cache
def _loader() -> type[yaml.SafeLoader]:
    import yaml

    class TextLoader(yaml.SafeLoader):
        """Loader that creates only maps, lists, texts and None, and refuses repeated keys."""

        def construct_mapping(self, node: yaml.MappingNode, deep: bool = False) -> dict[Any, Any]:
            names: set[object] = set()
            for key in (key for key, _ in node.value if isinstance(key, yaml.ScalarNode)):
                if key.value in names:
                    raise yaml.MarkedYAMLError(problem=f"{key.value} is there twice", problem_mark=key.start_mark)
                names.add(key.value)
            return super().construct_mapping(node, deep)

    TextLoader.yaml_implicit_resolvers = {
        start: [(tag, pattern) for tag, pattern in resolvers if tag.endswith((":null", ":merge"))]
        for start, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
    }
    return TextLoader
