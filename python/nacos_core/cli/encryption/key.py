"""``nacos-core key``: create and rotate the keys of ``--data-key-file``, and show how far the data is encrypted."""

import io
import os
import re
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.cli.shared import kinds, streams
from nacos_core.cli.shared.commands import Group, argument, json_option, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected
from nacos_core.common.wording import action
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.system.data_keys import (
    DATA_KEY_FILE_BYTES_MAX,
    DATA_KEYS_COUNT_MAX,
    KEY_BYTES,
    build_keys,
    format_secrets,
    make_durable,
    parse_secrets,
    read_secrets,
)
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.cluster import MemberEncryption

_FILE_HELP: Final = "key file; with -, the old content comes from standard input, and the new one is printed"


_EXPECT_HELP: Final = "all members must use this key, or the first key of this file (- for standard input)"
_WAIT_HELP: Final = (
    "wait until they are gone. Without --expect, this covers only the key files that the members have now"
)
_ARCHIVE_HELP: Final = "new file; downloaded backups may still need it. Not with -: keep the input instead"

main: Final = Group("key", "Create and rotate the keys with which --data-key-file encrypts the stored data.")


@main.command("new")
@streams.file_argument(help=_FILE_HELP)
@json_option
def create(out: Printer, file: Path | None) -> None:
    """Create a file with a new key; it never replaces an existing file."""
    secret, id, text = _generate(file)
    _create(file, [secret])
    advice = "Keep a copy in a safe place: without it, the data and its backups cannot be read"
    _report(out, file, {"created": id}, f"{text}. {advice}")


@main.command("rotate")
@streams.file_argument(help=_FILE_HELP)
@json_option
def rotate(out: Printer, file: Path | None) -> None:
    """Put a new key in front of those in a file; a running node begins to use it."""
    secret, id, text = _generate(file)
    if len(old := _read(file)) >= DATA_KEYS_COUNT_MAX:
        raise NacosCoreError(f"{_name(file)} has {len(old)} keys already: `nacos-core key retire` removes old ones")
    _replace(file, [secret, *old])
    advice = f"Renew your copy of the file. `nacos-core key status --expect {id}` shows the progress"
    _report(out, file, {"created": id}, f"{text}. {advice}")


def _generate(file: Path | None) -> tuple[bytes, str, str]:
    """Return a new key, its id, and the sentence about it."""
    secret = os.urandom(KEY_BYTES)
    (id,) = build_keys([secret]).ids
    return secret, id, f"{file}: created the key {id}" if file else f"created the key {id}"


@main.command("status", epilog="With --expect or --wait, the exit code is 1 unless all members are complete.")
@option("--expect", metavar="FILE|ID", type=kinds.FILE_NAME, help=_EXPECT_HELP)
@option("--wait", metavar="TIME", type=kinds.seconds(0), help=_WAIT_HELP)
@connected(HASHING_SECONDS)
def show_status(out: Printer, client: BlockingClient, expect: str | None, wait: float | None) -> int:
    """Show the keys of all members, and whether old keys and plain text are gone."""
    expected = None if expect is None else _read_id(expect)
    unwatched = t"only the wait has ended: the members go on encrypting, and {action('key status')} shows how far"
    with out.noting_interrupt(lambda: unwatched):
        found = client.cluster.encryption(expect=expected, wait_seconds=wait or 0)
    out.result(out.merge(found, expectedKey=expected))
    out.table(("MEMBER", "STATE", "KEY", "PLAIN FILES", "OLD KEYS"), map(_row, found.members))
    for each in found.members:
        if each.status.problem:
            out.text(f"{each.address}: {each.status.problem}")
        if count := each.status.foreign_files:
            out.text(f"{each.address}: scheduled backups whose key is not in the key file: {count}")
    if found.is_complete:
        out.text("No member stores plain text or needs an old key.", _describe_evidence(found.members, expected))
    if found.is_complete and expected is None:
        out.note("a new key that has reached no member yet is not noticed: after a rotation, name it with --expect")
    return DONE if found.is_complete or (wait is None and expected is None) else REFUSED


def _describe_evidence(members: list[MemberEncryption], expected: str | None) -> str:
    """Return the conclusion from a complete state. A member does not know of a key file that has not reached it."""
    if expected is not None:
        return f"All members use the expected key {expected}."
    ids = " or ".join(sorted({each.status.keys[0].id for each in members}))
    return f"Checked only the key files that the members have now: all data has the key {ids}."


def _read_id(text: str) -> str:
    if re.fullmatch("[0-9a-f]{16}", text):
        return text
    return build_keys(_read(streams.parse_file(text))).ids[0]


def _row(member: MemberEncryption) -> tuple[str, ...]:
    status = member.status
    if not status.keys:
        return member.address, status.state, "-", "-", "-"
    unused = "unused" if status.state == "encrypted" else "0 files"
    old = ", ".join(f"{each.id} ({f'{each.files} files' if each.files else unused})" for each in status.keys[1:])
    return member.address, status.state, status.keys[0].id, str(status.plain_files), old or "-"


@main.command("retire")
@streams.file_argument(help=_FILE_HELP)
@argument("archive", type=kinds.PATH, required=False, help=_ARCHIVE_HELP)
@connected(HASHING_SECONDS)
def retire(out: Printer, client: BlockingClient, file: Path | None, archive: Path | None) -> None:
    """Move the old keys of a file to a new file, if no member needs them any more."""
    if (file is None) != (archive is None):
        raise SettingsError("give FILE and ARCHIVE, or only - for standard input and output")
    secrets = _read(file)
    current, *old = build_keys(secrets).ids
    if not old:
        raise NacosCoreError(f"{_name(file)} has no old key")
    members = client.cluster.encryption().members
    for each in members:
        if each.status.state in ("unknown", "rewriting") or any(key.id in old for key in each.status.keys[:1]):
            raise NacosCoreError(t"{each.address} may still need an old key: see {action('key status')}")
    if not any(key.id == current for each in members for key in each.status.keys[:1]):
        raise NacosCoreError(f"no member of this cluster uses the key {current} of {_name(file)}: check --server")
    retired = ", ".join(old)
    if file is None:
        _print_keys(secrets[:1])
        _report(out, file, {"retired": retired}, f"left out {retired}; older backups need the file that was the input")
        return
    if read_secrets(file) != secrets:
        raise NacosCoreError(f"{file} has changed meanwhile: try again")
    _create(archive, secrets[1:])
    _replace(file, secrets[:1])
    _report(out, file, {"retired": retired}, f"moved {retired} to {archive}; older backups need that file")


def _name(path: Path | None) -> str:
    return "the input" if path is None else str(path)


def _report(out: Printer, file: Path | None, value: object, sentence: str) -> None:
    with redirect_stdout(sys.stderr if file is None else sys.stdout):
        out.result(value, sentence)


def _read(path: Path | None) -> list[bytes]:
    if path is not None:
        return read_secrets(path)
    return parse_secrets(streams.open_input("keys").read(DATA_KEY_FILE_BYTES_MAX + 1), "on standard input")


def _print_keys(secrets: list[bytes]) -> None:
    streams.check_output("keys")
    streams.write_output(io.BytesIO(format_secrets(secrets)))


def _create(path: Path | None, secrets: list[bytes]) -> None:
    if path is None:
        _print_keys(secrets)
        return
    try:
        descriptor = PLATFORM.open_private(str(path), os.O_WRONLY | os.O_CREAT | os.O_EXCL)
    except FileExistsError:
        raise NacosCoreError(f"{path} exists already, and a key is never overwritten: give a new file") from None
    except OSError as error:
        raise NacosCoreError(f"cannot create {path}: {error.strerror}") from None
    try:
        with open(descriptor, "wb") as file:
            file.write(format_secrets(secrets))
            file.flush()
            PLATFORM.sync_file(descriptor)
    except BaseException:
        path.unlink()
        raise
    make_durable(path)


def _replace(path: Path | None, secrets: list[bytes]) -> None:
    """Keep owner and mode: the node must still be able to read the file after root has changed it."""
    if path is None:
        _print_keys(secrets)
        return
    with replace_atomically(path) as file:
        PLATFORM.copy_access(path, file)
        file.write(format_secrets(secrets))
