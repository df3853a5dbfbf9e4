"""Exports and imports the configurations of a namespace as an archive of Nacos."""

import os
from contextlib import AbstractContextManager, nullcontext, suppress
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

from nacos_core.client.administration import forecasts
from nacos_core.client.administration.files import check_binary, check_target, read_bytes
from nacos_core.client.administration.namespaces import Namespaces, explain_missing
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.places import Places
from nacos_core.client.administration.remote import Remote, encode
from nacos_core.client.administration.terms import Change, Progress
from nacos_core.client.answers import decode
from nacos_core.client.errors import NotFound, NotSupported, ServerRefused
from nacos_core.client.values import NO_VALUES, has_values
from nacos_core.common.objections import Objection
from nacos_core.common.wording import Action, Parameter, action
from nacos_core.domain.config.objections import object_to_omissions
from nacos_core.errors import SettingsError
from nacos_core.results.config import BulkResult, Name
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.domain.config.archive import Archive

_NAMESPACE_ABSENT: Final = 22001
_LAYOUT: Final = (
    "move its files into {file}/configs/ (for another namespace than public: namespaces/ID/configs/), and then "
)
_UNREAD: Final = "this server does not find its file: pack the files without their folder, and with UTF-8 names"


async def export(
    remote: Remote,
    file: str | os.PathLike[str] | IO[bytes],
    data_id: str,
    group: str,
    progress: Progress | None,
    *,
    finished: bool,
) -> int:
    """Write an archive, and return its size in bytes."""
    with _open(Path(file)) if isinstance(file, str | os.PathLike) else _accept(file) as target:
        if not [each async for each in remote.configs.search(data_id=data_id, group=group, count=1)]:
            if missing := await explain_missing(remote, remote.namespace):
                raise NotFound(missing)
            warn(f"no configuration in namespace {remote.namespace} matches")
        return await remote.configs.export(target, data_id=data_id, group=group, finished=finished, progress=progress)


def _accept(file: IO[bytes]) -> AbstractContextManager[IO[bytes]]:
    check_binary(file)
    return nullcontext(file)


def _open(path: Path) -> AbstractContextManager[IO[bytes]]:
    """After a failure, a file keeps its old content. Pipes and devices are written directly."""
    check_target(path)
    return path.open("wb") if path.exists() and not path.is_file() else replace_atomically(path)


async def load(
    remote: Remote, file: Path, policy: str, progress: Progress | None, names_encoding: str | None
) -> Change[BulkResult]:
    """Publish the configurations of an archive."""
    if policy not in ("abort", "skip", "overwrite"):
        raise SettingsError(f"policy must be abort, skip or overwrite, got {policy!r}")
    content = _read_archive(file)
    if names_encoding:
        content = _convert_names(file, content, names_encoding)
    unpacked = _unpack(content)
    warn(*filter(None, [unpacked.remedy]))
    has_templates = any(each.values.lower() not in ("", "false") for each in unpacked.configs)
    if has_templates and not await has_values(remote.admin):
        raise NotSupported(t"{file} has templates, but {NO_VALUES}. Export it with {Parameter('finished', True)}")
    await _object_for_nacos(remote, unpacked, policy)
    try:
        found = await remote.configs.import_(content, policy=policy.upper(), progress=progress)
    except ServerRefused as error:
        if error.code != _NAMESPACE_ABSENT:
            raise
        # Servers accept publishing to any namespace, but importing only into namespaces that were created.
        unknown = [] if remote.has_confirmed("unknown-namespace") else await Places(remote).object_to_namespace()
        of_contents = await _object_to_contents(remote, unpacked) if unknown else []
        await remote.settle([*unknown, *object_to_omissions(unpacked), *of_contents])
        await Namespaces(remote).create(remote.namespace)
        warn(f"namespace {remote.namespace} did not exist, and was created")
        found = await remote.configs.import_(content, policy=policy.upper(), progress=progress)
    counts = {"succCount": 0, "skipCount": 0}  # Nacos may omit them
    result = decode(counts | {name: each for name, each in found.items() if each is not None}, BulkResult)
    result.fail_data += _list_left_out(unpacked, result)
    warn(*(f"{each.group}/{each.data_id}: {each.message}" for each in result.converted_data))
    change = remote.conclude(result) if result.succ_count else Change("", "unchanged", result)
    if result.fail_data:
        published = f"were published as {change.id}" if change.id else "were published"
        names = f"{len(result.fail_data)} were not, such as {result.fail_data[0].data_id}"
        raise ServerRefused(f"{result.succ_count} configurations {published}, and {names}", data=result)
    return change


async def _object_to_contents(remote: Remote, unpacked: Archive) -> list[Objection]:
    """Return the objections of a node to the import into a new namespace, before that is created."""
    if await remote.admin.identify() != "nacos-core":
        return []
    publish = [
        {
            **remote.name_config(each.data_id, each.group),
            **encode(
                revision="", content=each.content, type=each.type or "", encryptedDataKey=each.encrypted_data_key or ""
            ),
            "attributes": encode(values=each.values or None),
        }
        for each in unpacked.configs
    ]
    with suppress(ServerRefused):  # the import reports that
        if forecast := await forecasts.foresee(remote.admin, {"publish": publish}, None):
            return [each for each in forecast.objections if each.code != "unknown-namespace"]
    return []


async def _object_for_nacos(remote: Remote, unpacked: Archive, policy: str) -> None:
    """Check first in the place of Nacos, which leaves files out, and stops halfway."""
    found = remote.select_unconfirmed(object_to_omissions(unpacked))
    may_stop = policy == "abort" and bool(unpacked.configs) and not remote.has_confirmed("not-atomic")
    if not (found or may_stop) or await remote.admin.identify() == "nacos-core":
        return
    if may_stop:
        stored = {(each.group, each.data_id) async for each, _ in remote.configs.search()}
        if first := next((each for each in unpacked.configs if (each.group, each.data_id) in stored), None):
            text = f"{first.group}/{first.data_id} exists already, so Nacos would stop the import there"
            text += ", and that cannot be undone"
            found.append(Objection("not-atomic", text, "choose the policy skip or overwrite"))
    await remote.settle(found)


def _read_archive(file: Path) -> bytes:
    """Return the bytes of an archive. People also try a folder or a single configuration here."""
    name = PLATFORM.quote(str(file))
    if (file / ".metadata.yml").exists() and not (file / "configs").is_dir():
        raise SettingsError(f"{file} is an unpacked archive: pack it again with its hidden files, as `zip -r` does")
    if file.is_dir():
        move = "" if any((file / each).is_dir() for each in ("configs", "namespaces")) else _LAYOUT.format(file=file)
        use = action("config apply", str(file))
        raise SettingsError(t"{file} is a folder, and no archive: {move}{use} publishes its files")
    content = read_bytes(file)
    if b"PK\x05\x06" not in content and not content.startswith(b"PK"):
        use = Action("config set", (), (Parameter("content", option=f"--file {name}"),), "DATA_ID")
        warn(t"{file} does not look like a zip archive: {use} publishes a single file")
    return content


def _convert_names(file: Path, content: bytes, encoding: str) -> bytes:
    from nacos_core.domain.config import archive

    try:
        return archive.convert_names(content, encoding)
    except archive.ArchiveRefused as error:
        raise SettingsError(f"cannot read {file}: {error}") from None


def _unpack(content: bytes) -> Archive:
    from nacos_core.domain.config import archive, metadata_yaml

    try:
        return archive.unpack(content)
    except archive.ArchiveRefused, metadata_yaml.MetadataIllegal:  # the server says what is wrong
        return archive.Archive()


def _list_left_out(unpacked: Archive, result: BulkResult) -> list[Name]:
    """Return the configurations that Nacos mentions only among the unrecognized files."""
    mentioned = {each.get("itemName", "").rpartition(" ")[2] for each in result.unrecognized_data}
    reasons = {(each.group, each.data_id): each.why for each in unpacked.absent}
    reasons |= {(it.group, it.data_id): _UNREAD for it in unpacked.configs if f"{it.group}/{it.data_id}" in mentioned}
    failed = {(each.group, each.data_id) for each in result.fail_data}
    return [Name(data_id, group, why) for (group, data_id), why in reasons.items() if (group, data_id) not in failed]
