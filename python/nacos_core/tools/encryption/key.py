"""``nacos-core key``: create and rotate the keys of ``--data-key-file``, and show how far the data is encrypted."""

import argparse
import io
import os
import re
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import anyio
import msgspec

from nacos_core.client.errors import NotFound
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.results.cluster import EncryptionStatus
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
from nacos_core.tools.shared import accounts, remote, streams
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, REFUSED

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_TIMEOUT_SECONDS: Final = 10.0
_POLL_SECONDS: Final = 0.5
_FILE_HELP: Final = "key file; with -, the old content comes from standard input, and the new one is printed"


class _Member(msgspec.Struct):
    address: str
    status: EncryptionStatus


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core key",
        description="Create and rotate the keys with which --data-key-file encrypts the stored data.",
        epilog=accounts.EPILOG,
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar="new|rotate|status|retire")
    server = remote.server_options(_TIMEOUT_SECONDS)

    def add(name: str, summary: str, *parents: Parser) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=parents, help=summary, description=summary, epilog=accounts.EPILOG)

    for name, summary in (
        ("new", "create a file with a new key; it never replaces an existing file"),
        ("rotate", "put a new key in front of those in a file; a running node begins to use it"),
    ):
        local = add(name, summary)
        local.add_argument("file", metavar="FILE", type=streams.parse_file, help=_FILE_HELP)
        local.add_argument("--json", action="store_true", help="print JSON")
    status = add("status", "show the keys of all members, and whether old keys and plain text are gone", server)
    status.add_argument(
        "--expect",
        metavar="FILE|ID",
        help="all members must use this key, or the first key of this file (- for standard input); else exit with 1",
    )
    status.add_argument(
        "--wait",
        type=remote.number(0, 86_400),
        metavar="SECONDS",
        help="wait until they are gone on all members, and exit with 1 if they are not after this time. Without "
        "--expect, this covers only the key files that the members have now",
    )
    retire = add("retire", "move the old keys of a file to a new file, if no member needs them any more", server)
    retire.add_argument("file", metavar="FILE", type=streams.parse_file, help=_FILE_HELP)
    archive = "new file; downloaded backups may still need it. Not with -: keep the input instead"
    retire.add_argument("archive", metavar="ARCHIVE", type=Path, nargs="?", help=archive)
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    name = f"key {args.command}"
    if args.command in ("status", "retire"):
        return accounts.run(name, _status if args.command == "status" else _retire, args)
    return remote.run(name, lambda: _add(args))


async def _add(args: argparse.Namespace) -> int:
    secret = os.urandom(KEY_BYTES)
    (key_id,) = build_keys([secret]).ids
    if args.command == "new":
        _create(args.file, [secret])
        advice = "Keep a copy in a safe place: without it, the data and its backups cannot be read"
    else:
        old = _read(args.file)
        if len(old) >= DATA_KEYS_COUNT_MAX:
            raise NacosCoreError(
                f"{_name(args.file)} has {len(old)} keys already: `nacos-core key retire` removes old ones"
            )
        _replace(args.file, [secret, *old])
        advice = f"Renew your copy of the file. `nacos-core key status --expect {key_id}` shows the progress"
    place = "" if args.file is None else f"{args.file}: "
    return _report(args, "created", key_id, f"{place}created the key {key_id}. {advice}")


async def _status(admin: "Admin", args: argparse.Namespace) -> int:
    expected = None if args.expect is None else _read_id(args.expect)
    deadline = anyio.current_time() + (args.wait or 0)
    while not (found := await _load(admin, expected))["isComplete"] and anyio.current_time() < deadline:  # noqa: ASYNC110
        await anyio.sleep(_POLL_SECONDS)
    if args.json:
        remote.print_json(found | {"expectedKey": expected})
    else:
        members = msgspec.convert(found["members"], list[_Member])
        remote.print_table(("MEMBER", "STATE", "KEY", "PLAIN FILES", "OLD KEYS"), [_row(each) for each in members])
        for each in members:
            if each.status.problem:
                remote.print_line(f"{each.address}: {each.status.problem}")
            if count := each.status.foreign_files:
                remote.print_line(f"{each.address}: scheduled backups whose key is not in the key file: {count}")
        if found["isComplete"]:
            remote.print_line("No member stores plain text or needs an old key.")
            remote.print_line(_describe_evidence(members, expected))
    if found["isComplete"] and expected is None:
        text = "a new key that has reached no member yet is not noticed: after a rotation, name it with --expect"
        remote.print_message("key status", text)
    return DONE if found["isComplete"] or (args.wait is None and expected is None) else REFUSED


def _describe_evidence(members: list[_Member], expected: str | None) -> str:
    """Return the conclusion from a complete state. A member does not know of a key file that has not reached it."""
    if expected is not None:
        return f"All members use the expected key {expected}."
    ids = " or ".join(sorted({each.status.keys[0].id for each in members}))
    return f"Checked only the key files that the members have now: all data has the key {ids}."


def _read_id(text: str) -> str:
    if re.fullmatch("[0-9a-f]{16}", text):
        return text
    return build_keys(_read(streams.parse_file(text))).ids[0]


def _row(member: _Member) -> tuple[str, ...]:
    status = member.status
    if not status.keys:
        return member.address, status.state, "-", "-", "-"
    unused = "unused" if status.state == "encrypted" else "0 files"
    old = ", ".join(f"{each.id} ({f'{each.files} files' if each.files else unused})" for each in status.keys[1:])
    return member.address, status.state, status.keys[0].id, str(status.plain_files), old or "-"


async def _retire(admin: "Admin", args: argparse.Namespace) -> int:
    if (args.file is None) != (args.archive is None):
        raise SettingsError("give FILE and ARCHIVE, or only - for standard input and output")
    secrets = _read(args.file)
    current, *old = build_keys(secrets).ids
    if not old:
        raise NacosCoreError(f"{_name(args.file)} has no old key")
    members = msgspec.convert((await _load(admin))["members"], list[_Member])
    for each in members:
        if each.status.state in ("unknown", "rewriting") or any(key.id in old for key in each.status.keys[:1]):
            raise NacosCoreError(f"{each.address} may still need an old key: see `nacos-core key status`")
    if not any(key.id == current for each in members for key in each.status.keys[:1]):
        raise NacosCoreError(f"no member of this cluster uses the key {current} of {_name(args.file)}: check --server")
    retired = ", ".join(old)
    if args.file is None:
        _print_keys(secrets[:1])
        return _report(args, "retired", retired, f"left out {retired}; older backups need the file that was the input")
    if read_secrets(args.file) != secrets:
        raise NacosCoreError(f"{args.file} has changed meanwhile: try again")
    _create(args.archive, secrets[1:])
    _replace(args.file, secrets[:1])
    return _report(args, "retired", retired, f"moved {retired} to {args.archive}; older backups need that file")


async def _load(admin: "Admin", expected: str | None = None) -> dict[str, Any]:
    """Return the state of all members. It is incomplete while one of them lacks the key with the expected id."""
    try:
        found = dict(await admin.request("GET", "/nacos/v3/admin/core/encryption", {}))
    except NotFound:
        raise NotFound("this server cannot encrypt its data: it is Nacos, or an older version", 404) from None
    for status in (member["status"] for member in found["members"]):
        if expected is not None and [key["id"] for key in status["keys"][:1]] != [expected]:
            status["problem"] = status["problem"] or f"does not use the key {expected} yet"
            found["isComplete"] = False
    return found


def _name(path: Path | None) -> str:
    return "the input" if path is None else str(path)


def _report(args: argparse.Namespace, change: str, subject: str, sentence: str) -> int:
    with redirect_stdout(sys.stderr if args.file is None else sys.stdout):
        return accounts.report(args, change, subject, sentence)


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
