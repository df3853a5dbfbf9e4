"""``nacos-core restore``. It needs no server."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

import nacos_core
from nacos_core.cli.shared import kinds, streams
from nacos_core.cli.shared.commands import check_choice, combine, command, flag, json_option, option
from nacos_core.common.optional_core import require_core
from nacos_core.features.backup.kinds import KINDS

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_EPILOG: Final = (
    "Exit codes: 0 success, 1 the backup or the folder cannot be used, or the configuration is not in the backup, "
    "2 invalid arguments, 130 interrupted."
)
_KEYS_HELP: Final = "keys of encrypted data; the first one encrypts the new folder (default: NACOS_CORE_DATA_KEY_FILE)"

key_options: Final = combine(
    option("--data-key-file", metavar="FILE", type=kinds.PATH, envvar="NACOS_CORE_DATA_KEY_FILE", help=_KEYS_HELP),
    flag("--decrypt", help="write the new folder in plain text"),
)


@command("restore", epilog=_EPILOG)
@streams.file_argument(help="file of nacos-core backup; - for standard input")
@option("--data", metavar="DIR", type=kinds.PATH, help="restore into this data folder, which must be empty")
@flag("--inspect", help="show the number of items, or names with a filter")
@option("--config", metavar="NAMESPACE/GROUP/NAME", help="print the content of this configuration")
@flag("--replace", help="with --data: move the files of a stopped node into a subfolder first")
@option("--kind", metavar="KIND", type=click.Choice(list(KINDS)), help=f"with --inspect: list {', '.join(KINDS)}")
@option("--match", metavar="PATTERN", help="with --inspect: list the names that match, such as 'dev/*' or '*/app.yaml'")
@key_options
@json_option
def main(
    out: Printer,
    *,
    file: Path | None,
    data: Path | None,
    inspect: bool,
    config: str | None,
    replace: bool,
    kind: str | None,
    match: str | None,
    data_key_file: Path | None,
    decrypt: bool,
) -> None:
    """Restore a backup into the data folder of the first member of a new cluster, or show its content.

    Works without a server.
    """
    check_choice({"--data": data, "--inspect": inspect, "--config": config}, is_required=True)
    if not inspect and (kind or match):
        raise click.UsageError("--kind and --match need --inspect")
    if replace and data is None:
        raise click.UsageError("--replace needs --data")
    if config is not None and config.count("/") != 2:
        form = "NAMESPACE/GROUP/NAME, such as public/shop/a.yaml"
        raise click.UsageError(f"--config {config}: name the configuration as {form}")
    with on_folders("reading a backup"):
        from nacos_core.cli.backup import restore_work

        content, keyring = restore_work.open_backup(file, data_key_file, None if replace else data)
        if data is not None:
            restore_work.write(out, content, data, None if decrypt else keyring, is_replacing=replace)
        elif config is not None:
            restore_work.print_config(out, content, config)
        else:
            restore_work.inspect(out, content, kind, match)


@contextmanager
def on_folders(subject: str) -> Iterator[None]:
    """Run work that needs the core. Each of its errors has the exit code 1, also one about a key file."""
    require_core(subject)
    try:
        yield
    except nacos_core.SettingsError as error:
        raise nacos_core.NacosCoreError(error) from None
