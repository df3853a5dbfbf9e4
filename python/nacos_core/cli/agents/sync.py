"""``nacos-core sync``."""

import re
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from nacos_core.cli.agents.options import Opening, as_application
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, check_choice, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, INTERRUPTED
from nacos_core.cli.shared.remote import ServerOptions

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_CHECK_HELP: Final = "must accept the new file. With {file}, it gets a copy, and FILE changes only afterwards"


def _read_mode(text: str) -> int:
    if not re.fullmatch(r"0?[0-7]{3}", text):
        raise click.BadParameter(f"{text!r} is no mode such as 644")
    return int(text, 8)


@command("sync", is_endless=True, epilog="With --once, the exit code is 0 only if the file is current.")
@argument("file", type=kinds.PATH)
@option("--config", metavar="DATA_ID", type=kinds.filled, help="the content is this configuration")
@option("--template", metavar="FILE", type=kinds.PATH, help='or this Jinja template, which may call service("NAME")')
@option("--check", metavar="COMMAND", type=kinds.filled, help=_CHECK_HELP)
@option("--reload", metavar="COMMAND", type=kinds.filled, help="makes the program read the new file")
@flag("--once", help="write the file, and exit")
@flag("--in-place", help="write into the existing file, for one that is mounted or has another owner; not atomic")
@option("--mode", metavar="MODE", type=_read_mode, help="permissions (default: as they are; 600 for a new file)")
@option("--settle", metavar="TIME", type=kinds.seconds(0), default=1.0, help="merge the changes within this time (1s)")
@option(
    "--command-timeout",
    "timeout_seconds",
    metavar="TIME",
    type=kinds.seconds(0.1),
    default=30.0,
    help="for check and reload (30s)",
)
@as_application
def main(
    out: Printer,
    server: ServerOptions,
    opening: Opening,
    file: Path,
    config: str | None,
    template: Path | None,
    group: str,
    once: bool,
    settle: float,
    **handling: Any,
) -> int:
    """Keep a file current, from a configuration or from a template over services. The last good file always stays."""
    import anyio

    from nacos_core.cli.agents.following import Follower
    from nacos_core.cli.agents.guarded_file import GuardedFile
    from nacos_core.cli.agents.sources import ConfigSource
    from nacos_core.cli.agents.templates import TemplateSource
    from nacos_core.cli.shared.signals import until_signalled

    check_choice({"--config": config, "--template": template}, is_required=True)
    if template and template.resolve() == file.resolve():
        raise click.UsageError("FILE would replace its own template")
    target = GuardedFile(out, file.absolute(), **handling)

    async def work() -> int:
        await target.recover()
        source = TemplateSource(out, template, group) if template else ConfigSource(str(config), group)
        async with opening as client:
            await Follower(out, client, source, target).run(None if once else settle)
        return DONE

    return anyio.run(until_signalled, work, INTERRUPTED if once else DONE)
