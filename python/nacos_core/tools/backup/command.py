"""``nacos-core backup``: save a backup of all data of a running server in a file."""

import argparse
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

import msgspec

from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.features.backup import file_format
from nacos_core.features.backup.file_format import BackupRefused
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.system.data_keys import load_keys
from nacos_core.tools.shared import accounts, remote, streams
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, ProgressBar, print_json, print_line

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_TIMEOUT_SECONDS: Final = 10.0
"""The server hashes the password of the login. It may take longer to create the backup."""


def build_parser() -> Parser:
    """Build the parser."""
    parser = Parser(
        prog="nacos-core backup",
        parents=[remote.server_options(_TIMEOUT_SECONDS)],
        description="Save a backup of all data of a running server or cluster: configurations with their history, "
        "services, users and everything else that is stored. Needs the administrator. The file contains password "
        "hashes. `nacos-core restore` reads it.",
        epilog=accounts.EPILOG,
    )
    parser.add_argument(
        "file",
        metavar="FILE",
        type=streams.parse_file,
        help="an existing file is replaced once the backup is complete; - for standard output",
    )
    parser.add_argument(
        "--data-key-file",
        metavar="FILE",
        type=Path,
        help="accept only a backup that is encrypted with one of these keys; a server with a key always encrypts it",
    )
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    return accounts.run("backup", _save, build_parser().parse_args(arguments))


async def _save(admin: "Admin", args: argparse.Namespace) -> int:
    keys = None if args.data_key_file is None else load_keys(args.data_key_file)
    with _open_target(args.file) as file:
        bar = ProgressBar("backup")
        bar.wait()
        try:
            size_bytes = await admin.backup(file, progress=bar)
        finally:
            bar.end()
        file.seek(0)
        try:
            description = file_format.verify(file)
        except BackupRefused as error:
            raise BackupRefused(f"the server has not sent a usable backup: {error}") from None
        if keys is not None and description.key_id not in keys.ids:
            found = f"needs the key {description.key_id}" if description.key_id else "is not encrypted"
            raise BackupRefused(f"the backup of this server {found}, so it was not kept: check --data-key-file")
    if not description.is_current:
        text = "this server knows no leader: the backup may lack the latest changes of other members"
        remote.print_message("backup", text)
    with redirect_stdout(sys.stderr if args.file is None else sys.stdout):
        if args.json:
            print_json({"file": str(args.file or "-"), "bytes": size_bytes, **msgspec.to_builtins(description)})
        else:
            text = f"{size_bytes} bytes, cluster {description.cluster_id} up to entry {description.index}"
            key = f", encrypted with the key {description.key_id}" if description.key_id else ""
            print_line(f"{args.file or 'backup'}: {text}{key}")
    return DONE


@contextmanager
def _open_target(path: Path | None) -> Iterator[IO[bytes]]:
    """Open a temporary file. At the end of the block, it replaces ``path`` or is copied to standard output."""
    if path is None:
        streams.check_output("the backup")
        with streams.open_temporary() as file:
            yield file
            file.seek(0)
            streams.write_output(file)
        return
    remote.check_target(path)
    if path.exists() and not path.is_file():
        raise SettingsError(f"{path} is not a regular file: `backup -` writes to standard output")
    if not os.access(folder := path.resolve().parent, os.W_OK):
        raise NacosCoreError(f"cannot write to the folder {folder}: name another one, or use `backup - > FILE`")
    with replace_atomically(path) as file:
        yield file
