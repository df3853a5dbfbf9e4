"""Options and messages of ``nacos-core dev``, which its help needs without a node."""

from pathlib import Path
from typing import Final, NamedTuple

from nacos_core.common.printable import to_lines
from nacos_core.common.wording import HTTP, Message

PASSWORD: Final = "nacos"
"""Password of the user nacos, unless NACOS_CORE_ADMIN_PASSWORD is set."""


class Options(NamedTuple):
    """The options of the command."""

    port: int
    host: str
    seed: Path | None
    watch: bool
    auth: str
    stopped_clock: bool
    health_checks: bool
    address_file: Path | None
    log_level: str


def format_error(error: Message) -> str:
    """Return a message of the command."""
    return f"nacos-core dev: {to_lines(HTTP.render(error))}"
