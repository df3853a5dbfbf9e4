"""Writes a server's configurations in the layout of a seed folder (reference/git.md)."""

import os
from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from hashlib import md5
from itertools import islice
from pathlib import Path

from nacos_core.client.administration.contents import read_most
from nacos_core.client.administration.folders import checkout, drift, exports, line_ends, plan
from nacos_core.client.administration.folders.plan import Current
from nacos_core.client.administration.folders.values import find_secret_texts, name_some, to_seed
from nacos_core.client.administration.git_ignore import Ignored
from nacos_core.client.administration.namespaces import explain_missing
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote
from nacos_core.client.any_server.model import Config
from nacos_core.client.any_server.server import AnyServer, open_server, run_all
from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused
from nacos_core.client.values import list_values, read_value
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.common.windows_names import is_reserved
from nacos_core.common.wording import Message, Parameter, action, join
from nacos_core.config_folders.folder import SeedFolder, is_file_content, is_file_name, locate_configs, locate_values
from nacos_core.config_folders.reading import check_config, check_namespace
from nacos_core.config_folders.values import SeedValue, ValueKey, write_values
from nacos_core.domain.config import archive, metadata_yaml
from nacos_core.domain.config.applies import VALUE_GROUP
from nacos_core.domain.config.attributes import by_api_name
from nacos_core.domain.values.references import find_reference
from nacos_core.errors import ConfigRefused, InvalidParameter, for_python
from nacos_core.formats.masking import hiding
from nacos_core.results.applies import ExportedFolder
from nacos_core.system.platforms import PLATFORM

type _Item = dict[str, str | None]

_SUSPECTS_COUNT = 20
"""The search for secrets is slow, and the refusal names only a few files. So it ends when it has found this many."""
_EVENTS_COUNT = 100
_WINDOWS_PATH_CHARACTERS_MAX = 247
"""Without a setting of the system, Windows creates no folder with a longer path. Git has a similar limit."""


@dataclass
class _Read:
    """The data of a server."""

    configs: dict[str, dict[Key, Current]] = field(default_factory=dict)
    values: dict[str, dict[str, SeedValue]] = field(default_factory=dict)
    """Both by namespace."""
    known: dict[Key, set[str]] = field(default_factory=dict)
    """The texts of secrets that the server has found in contents."""


async def export(remote: Remote, root: Path, only: str | None, *, prunes: bool, reveals: bool) -> ExportedFolder:
    """Write all namespaces, or only one. Nothing is written until all are read."""
    checkout.check_root(root)
    folder = _read_target(root)
    server = await open_server(remote.admin)
    # First, so that no change is taken for exported too early.
    position = await drift.read_position(server.admin) if server.is_own else ""
    read = _Read(await _read_configs(server, await _list_namespaces(server) if only is None else [namespace_of(only)]))
    if await server.has_values():
        await _read_values(remote, read)
    is_complete = _drop_impossible(folder, read.configs)
    common = [base for base, members in folder.common.items() if not read.configs.keys().isdisjoint(members)]
    for base in (*(locate_configs(root, each) for each in read.configs), *common):
        checkout.check_no_links(base, root)
    if only is not None:
        await _refuse_unknown_namespace(remote, only, read)
    if reveals:
        await _record_reveal(server, read)
    else:
        _refuse_passwords(folder, read)
    notes, (old, new) = exports.read(root), _pair_texts(folder, read, prunes=prunes)
    await _refuse_losses(server, folder, {key: old[key] for key in exports.list_differing(old, new)}, notes, new)

    count = 0
    for namespace, current in read.configs.items():
        written = _export_namespace(folder, namespace, read, prunes=prunes)
        count += len(written)
        is_complete &= len(written) == len(current)
    for base in common:
        is_complete &= _write_common(server, folder, base, read.configs, prunes=prunes)
    if position and is_complete:
        equal = (each for each in read.values if prunes or not _has_leftovers(folder, each, read))
        notes.positions |= dict.fromkeys(equal, position)
    notes.add(old, new)
    exports.write(root, notes)
    return ExportedFolder(list(read.configs), count, is_complete)


def _pair_texts(folder: SeedFolder, read: _Read, *, prunes: bool) -> tuple[dict[Key, str], dict[Key, str]]:
    """Return the texts of the folder that the export reaches, and those of the server."""
    new = {key: each.config.content for current in read.configs.values() for key, each in current.items()}
    new |= {(id, VALUE_GROUP, name): it.text or "" for id, named in read.values.items() for name, it in named.items()}

    def is_reached(key: Key) -> bool:
        return key in new or (prunes and key[0] in (read.values if key[1] == VALUE_GROUP else read.configs))

    return {key: text for key, text in exports.list_texts(folder).items() if is_reached(key)}, new


async def _refuse_losses(
    server: AnyServer, folder: SeedFolder, replaced: dict[Key, str], notes: exports.Notes, stored: Collection[Key]
) -> None:
    """Whoever exports a change of the server often has other work in the folder."""
    edited = [key for key, text in replaced.items() if not notes.is_written(key, text)]
    paths = {key: folder.value_paths[key[0]] if key[1] == VALUE_GROUP else folder.paths[key] for key in edited}
    if checkout.is_in_repository(folder.path):
        lost = set(paths.values()) & checkout.list_uncommitted(folder.path) if paths else set()
        remedy = "Commit or stash it"
    elif not notes.written:
        return  # an edit cannot be told from the file of an older export
    else:
        edited = [key for key in edited if key in stored]  # only `prune` deletes the others, and that was asked for
        had = await run_all(lambda key: _has_had(server, key, replaced[key]), edited)
        lost = {paths[key] for key, is_kept in zip(edited, had, strict=True) if not is_kept}
        remedy = "Apply it or move it away"
    if lost:
        why = f"the export would replace or delete work that Git does not have: {name_some(sorted(map(str, lost)))}"
        raise ConfigRefused(f"nothing was written, because {why}. {remedy}, or export into another folder")


async def _has_had(server: AnyServer, key: Key, text: str) -> bool:
    """Return whether the recent history of an item has a text, as after an apply of the folder."""
    with suppress(ServerRefused):
        if key[1] == VALUE_GROUP:
            return any(each.text == text for each in (await read_value(server.admin, key[0], key[2])).history)
        query = plan.query_of(key) | {"pageNo": "1", "pageSize": str(_EVENTS_COUNT)}
        events = await server.admin.request("GET", "/nacos/v3/admin/cs/history/list", query)
        return md5(text.encode(), usedforsecurity=False).hexdigest() in (it.get("md5") for it in events["pageItems"])
    return False


def _has_leftovers(folder: SeedFolder, namespace: str, read: _Read) -> bool:
    """Return whether a folder keeps items that the server lacks. An apply would undo their removal."""
    files = {key for key in folder.paths if key[0] == namespace}
    values = {name for owner, name in folder.seeds.values if owner == namespace}
    return not (files.issubset(read.configs.get(namespace, ())) and values.issubset(read.values[namespace]))


async def _read_configs(server: AnyServer, namespaces: list[str]) -> dict[str, dict[Key, Current]]:
    found: dict[str, dict[Key, Current]] = {}
    for each in namespaces:
        try:
            found[each] = await plan.read_configs(server, await plan.list_keys(server, each))
        except AccessDenied:
            if not found and each == namespaces[-1]:  # an export of nothing is a failure
                raise
            warn(f"{each} is not written: the user may not read all of it")
    return found


async def _read_values(remote: Remote, read: _Read) -> None:
    for each in read.configs:
        try:
            listed = await list_values(remote.admin, each, reveals=True)
        except AccessDenied:
            listed = None
        if listed is None or any(it.is_hidden and it.namespace == each for it in listed):
            warn(f"the values of {each} are not written: the user may not read them")
            continue
        read.values[each] = {it.name: to_seed(it) for it in listed if it.namespace == each}
        if any(it.secret for it in listed):
            read.known |= await find_secret_texts(remote.admin, each)


def _drop_impossible(folder: SeedFolder, found: dict[str, dict[Key, Current]]) -> bool:
    """Remove the namespaces for which this system can have no folder. Return whether all have stayed."""
    obstacles = {each: _find_obstacle(folder, each, found) for each in found}
    for each, why in obstacles.items():
        if why:
            warn(f"{each} is not written: {why}")
            del found[each]
    return not any(obstacles.values())


async def _refuse_unknown_namespace(remote: Remote, namespace: str, read: _Read) -> None:
    """Servers answer for an unknown namespace as for an empty one, so a typing error would look like a success."""
    is_empty = not any((*read.configs.values(), *read.values.values()))
    if is_empty and (missing := await explain_missing(remote, namespace)):
        raise NotFound(missing)


def _export_namespace(folder: SeedFolder, namespace: str, read: _Read, *, prunes: bool) -> dict[Key, Config]:
    """Write a namespace, and return its configurations that a folder can have."""
    current = read.configs[namespace]
    configs = {key: each.config for key, each in sorted(current.items()) if _is_valid(key, each.config)}
    if configs or not current:  # if all are invalid, the id of the namespace may be the cause
        _write_namespace(folder, namespace, configs, prunes=prunes)
        if namespace in read.values:
            _write_values(folder, namespace, read.values[namespace], prunes=prunes)
    return configs


def _refuse_passwords(folder: SeedFolder, read: _Read) -> None:
    """Git never forgets a password. One that its file has already is no reason to refuse."""
    files = list(islice(_find_files_with_passwords(folder, read), _SUSPECTS_COUNT))
    values = [
        f"{namespace}/{name}"
        for namespace, named in read.values.items()
        for name, value in sorted(named.items())
        if value.text
        and value.text != folder.seeds.values.get((namespace, name), SeedValue(None)).text
        and hiding.is_evident_secret(name, value.text)
    ]
    if not (files or values):
        return
    findings, remedies = [], list[Message]()
    if files:
        findings.append(name_some(files) + (" at least" if len(files) == _SUSPECTS_COUNT else ""))
        where = "" if read.values else ", at a server of nacos-core,"
        remedies.append(t"{action('value extract')}{where} moves passwords into secrets, which stay on the server")
    if values:
        findings.append(f"the plain values {name_some(values)}")
        remedies.append(t"{action('value set', rest='NAME', secret=True)} makes a value a secret")
    remedies.append(t"{Parameter('reveal', True)} writes them into the folder")
    why = f"these have passwords, or settings that look like passwords: {'; '.join(findings)}"
    raise for_python(ConfigRefused(t"nothing was written, because {why}. {join('; ', remedies)}"))


def _find_files_with_passwords(folder: SeedFolder, read: _Read) -> Iterator[str]:
    for current in read.configs.values():
        for key, (config, _, _) in sorted(current.items()):
            old = folder.seeds.configs[key].content if key in folder.seeds.configs else ""
            if hiding.adds_secret(old, config.content, config.type, key[2], read.known.get(key, ())):
                yield "/".join(key)


async def _record_reveal(server: AnyServer, read: _Read) -> None:
    """The contents are here already, but the audit log must name those with passwords."""
    for namespace, keys in read.configs.items() if server.is_own else ():
        paged = await read_most(server.admin, namespace, [key[1:] for key in keys], secrets="reveal")
        rest = [plan.query_of(key) | {"secrets": "reveal"} for key in keys if key[1:] not in paged]
        await server.admin.read_many(plan.VERSION_PATH, rest)


def write_new_folder(root: Path, configs: dict[Key, Config], values: dict[ValueKey, SeedValue]) -> bool:
    """Write configurations and values of any namespaces into a new folder. Return whether it can hold all of them."""
    valid = {key: each for key, each in sorted(configs.items()) if _is_valid(key, each)}
    for namespace in sorted({key[0] for key in valid}):
        own = {key: each for key, each in valid.items() if key[0] == namespace}
        _write_namespace(SeedFolder(root), namespace, own, prunes=False)
    for namespace in sorted({key[0] for key in values}):
        if namespace != DEFAULT_NAMESPACE:
            _check_namespace(namespace)
        named = {key[1]: each for key, each in values.items() if key[0] == namespace}
        _write_values(SeedFolder(root), namespace, named, prunes=False)
    if not valid and not values:
        locate_configs(root, DEFAULT_NAMESPACE).mkdir(parents=True)  # so that its apply changes nothing
    return len(valid) == len(configs)


def _read_target(root: Path) -> SeedFolder:
    has_files = root.exists() and any(not name.startswith((".git", "README", "LICENSE")) for name in os.listdir(root))
    return plan.read_folder(root) if has_files else SeedFolder(root)


async def _list_namespaces(server: AnyServer) -> list[str]:
    found = {each.id for each in await server.namespaces(is_brief=True)}
    if await server.count_unlisted():
        found |= await server.list_used_namespaces()
    return sorted(found)


def _find_obstacle(folder: SeedFolder, namespace: str, namespaces: Collection[str]) -> str:
    """Return why this system cannot have a folder for a namespace; an empty text if it can."""
    if not PLATFORM.has_windows_names or namespace == DEFAULT_NAMESPACE:
        return ""
    if is_reserved(namespace):
        return "Windows cannot have a folder with this name"
    twins = [each for each in (*folder.seeds.namespaces, *namespaces) if each.lower() == namespace.lower()]
    return "" if twins[0] == namespace else f"Windows takes its folder for that of {twins[0]}: use another folder"


def _is_valid(key: Key, config: Config) -> bool:
    """Return whether a folder can have a configuration. Old servers accepted names such as ``..``."""
    try:
        if key[0] != DEFAULT_NAMESPACE:
            _check_namespace(key[0])
        check_config(key, archive.ArchivedConfig(**{name: getattr(config, name) for name in config.__struct_fields__}))
    except InvalidParameter as error:
        warn(f"{'/'.join(key)} is not written: {getattr(error, 'detail', '') or error}")
        return False
    return True


def _check_namespace(namespace: str) -> None:
    """The id becomes a path. Only the core knows which ids a node accepts, and it may be absent."""
    check_namespace(namespace)
    if not is_file_name(namespace) or Path(namespace).name != namespace:
        raise InvalidParameter(f"the namespace {namespace!r} cannot be the name of a folder")


def _write_namespace(folder: SeedFolder, namespace: str, configs: dict[Key, Config], *, prunes: bool) -> None:
    if namespace != DEFAULT_NAMESPACE:
        _check_namespace(namespace)
    base = locate_configs(folder.path, namespace)
    own = {key: each for key, each in configs.items() if folder.bases.get(key, base) == base}
    is_described = namespace in folder.value_paths or any(namespace in each for each in folder.common.values())
    if own or base.is_dir() or not is_described:
        _write_configs(folder, base, namespace, own, prunes=prunes)


def _write_common(
    server: AnyServer, folder: SeedFolder, base: Path, found: dict[str, dict[Key, Current]], *, prunes: bool
) -> bool:
    """Update the common files on which all their namespaces agree. Return whether the others match the server."""
    members, configs, undecided, is_complete = folder.common[base], {}, set[Key](), True
    for key in (key for key, each in folder.bases.items() if each == base and key[0] == members[0]):
        keys = [(each, *key[1:]) for each in members if each in found]
        versions = {it: found[it[0]][it].config if it in found[it[0]] else None for it in keys}
        if len(keys) == len(members) and len(set(versions.values())) == 1:
            if (config := versions[key]) is not None:
                configs[key] = config
            continue
        undecided.add(key)
        for it, config in versions.items():
            if config and (
                it not in folder.seeds.configs or plan.complete(server, folder, it, config, line_ends.DEFAULT) != config
            ):
                remedy = "put the difference into a value, or give that namespace a file of its own"
                why = f"it differs from its file in {base}, which serves {', '.join(members)}: {remedy}"
                warn(f"{'/'.join(it)} is not written: {why}")
                is_complete = False
    _write_configs(folder, base, members[0], configs, prunes=prunes, undecided=undecided)
    return is_complete


def _write_values(folder: SeedFolder, namespace: str, values: dict[str, SeedValue], *, prunes: bool) -> None:
    """Write the file of a namespace, unless it has these values: a new file has no comments."""
    old = {key[1]: each for key, each in folder.seeds.values.items() if key[0] == namespace}
    new = values if prunes else old | values
    for name in sorted(new.keys() - values.keys()):
        warn(t"the value {namespace}/{name} is only in the folder: {Parameter('prune', True)} deletes it")
    if new != old:
        _write(folder.value_paths.get(namespace, locate_values(folder.path, namespace)), "".join(write_values(new)))


def _write_configs(
    folder: SeedFolder,
    base: Path,
    namespace: str,
    configs: dict[Key, Config],
    *,
    prunes: bool,
    undecided: Collection[Key] = (),
) -> None:
    """Write a ``configs`` folder. The files and items of ``undecided`` stay as they are."""
    base.mkdir(parents=True, exist_ok=True)
    old_paths = {key: path for key, path in folder.paths.items() if key[0] == namespace and folder.bases[key] == base}
    surplus = {key: path for key, path in old_paths.items() if key not in configs and key not in undecided}
    kept = {*undecided, *_choose_kept(folder, surplus, prunes=prunes)}
    paths = _choose_paths(base, configs, {key: old_paths[key] for key in old_paths if key in configs or key in kept})
    for key, path in old_paths.items():
        if key not in kept and paths.get(key) != path:
            _remove_file(base, path)
    for key, path in paths.items():
        _write(path, configs[key].content)
    items: dict[Key, _Item] = {key: dict(folder.items[key]) for key in kept if key in folder.items}
    for key, config in configs.items():
        items[key] = _describe(config, folder.items.get(key, {}), has_file=key in paths)
    _write_metadata(base, items)


def _choose_kept(folder: SeedFolder, surplus: dict[Key, Path], *, prunes: bool) -> list[Key]:
    """Return the configurations that stay in the folder although the server lacks them, and warn of each."""
    kept, ignored = [], Ignored(folder.path)
    for key, path in sorted(surplus.items()):
        if not prunes or ignored.find_source(path):  # Git could not bring an ignored file back
            remedy = "Git ignores its file, so it stays" if prunes else t"{Parameter('prune', True)} deletes it"
            warn(t"{'/'.join(key)} is only in the folder: {remedy}")
            kept.append(key)
    return kept


def _remove_file(base: Path, path: Path) -> None:
    if path == base / archive.METADATA_V2:  # the content stands in the metadata, which is written again
        return
    path.unlink()
    if path.parent != base:
        with suppress(OSError):  # if empty, it could pass for a new group that differs only in case
            path.parent.rmdir()


def _describe(config: Config, old_item: Collection[str], *, has_file: bool) -> _Item:
    """Return the item of a configuration in the metadata."""
    item: _Item = {"dataId": config.data_id, "group": config.group, "type": config.type}
    item.update(by_api_name(config.attributes()))
    if not config.values and ("values" in old_item or find_reference(config.content)):
        item["values"] = "false"  # it confirms a text that looks like a reference
    item["encryptedDataKey"] = config.encrypted_data_key or None
    item["content"] = None if has_file else config.content
    return item


def _write_metadata(base: Path, items: dict[Key, _Item]) -> None:
    metadata = base / archive.METADATA_V2
    if items:
        _write(metadata, "".join(metadata_yaml.write(items[key] for key in sorted(items))))
        (base / ".gitkeep").unlink(missing_ok=True)  # it would allow --prune to empty the namespace
    else:
        metadata.unlink(missing_ok=True)
        _write(base / ".gitkeep", "")  # Git keeps no empty folders


def _choose_paths(base: Path, configs: dict[Key, Config], old_paths: dict[Key, Path]) -> dict[Key, Path]:
    """Return the files of the configurations that fit one. No two differ only in case, which macOS does not notice."""
    taken = {str(path).lower() for path in old_paths.values()}
    groups = Counter(each.lower() for each in {key[1] for key in (*configs, *old_paths)} | {DEFAULT_GROUP})
    paths = {}
    for key, config in configs.items():
        _, group, data_id = key
        if not is_file_content(config.content):
            continue
        if key in old_paths and old_paths[key] != base / archive.METADATA_V2:
            paths[key] = old_paths[key]
        elif is_file_name(group) and is_file_name(data_id) and groups[group.lower()] == 1:
            is_short = group == DEFAULT_GROUP and data_id.lower() not in groups and not (base / data_id).is_dir()
            path = base / data_id if is_short else base / group / data_id
            if not _fits_windows(base, key) and (PLATFORM.has_windows_names or key in old_paths):
                continue  # other systems leave it in the metadata, so that Windows can still check the folder out
            if taken.isdisjoint((str(path).lower(), str(path.parent).lower())):
                taken.add(str(path).lower())
                paths[key] = path
    return paths


def _fits_windows(base: Path, key: Key) -> bool:
    """Return whether Windows can have a file for a configuration."""
    length = len(os.path.abspath(base)) + len(f"/{key[1]}/{key[2]}")
    return length <= _WINDOWS_PATH_CHARACTERS_MAX and not any(map(is_reserved, key[1:]))


def _write(path: Path, text: str) -> None:
    """Write a file unless it has this content, on Windows also with CRLF. Only its owner can read a new one."""
    old = path.read_bytes().decode(errors="surrogateescape") if path.is_file() else None
    if old is None or line_ends.choose_content(old, text, line_ends.DEFAULT) != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            file.write(text.encode())
