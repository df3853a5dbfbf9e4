"""``nacos-core backup``."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, redirect_stdout
from pathlib import Path
from typing import IO, TYPE_CHECKING, Final

from nacos_core.cli.shared import kinds, streams
from nacos_core.cli.shared.commands import command, option
from nacos_core.cli.shared.remote import HASHING_SECONDS, connected

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer

_KEYS_HELP: Final = (
    "accept only a backup that is encrypted with one of these keys; a server with a key always encrypts it"
)


@command("backup")
@streams.file_argument(help="an existing file is replaced once the backup is complete; - for standard output")
@option("--data-key-file", metavar="FILE", type=kinds.PATH, help=_KEYS_HELP)
@connected(HASHING_SECONDS)
def main(out: Printer, client: BlockingClient, file: Path | None, data_key_file: Path | None) -> None:
    """Save a backup of all data of a running server or cluster.

    It has the configurations with their history, services, users and everything else that is stored, also password
    hashes. It needs the administrator. `nacos-core restore` reads it.
    """
    with nullcontext(file) if file else _open_output() as target, out.progress("backup") as bar:
        size_bytes, saved = client.backups.save(target, data_key_file=data_key_file, progress=bar)
    text = f"{file or 'backup'}: {size_bytes} bytes, cluster {saved.cluster_id} up to entry {saved.index}"
    key = f", encrypted with the key {saved.key_id}" if saved.key_id else ""
    with redirect_stdout(sys.stdout if file else sys.stderr):
        out.result(out.merge({"file": str(file or "-"), "bytes": size_bytes}, saved), text + key)


@contextmanager
def _open_output() -> Iterator[IO[bytes]]:
    """Open a temporary file, and copy it to standard output at the end of the block."""
    streams.check_output("the backup")
    with streams.open_temporary() as file:
        yield file
        file.seek(0)
        streams.write_output(file)
