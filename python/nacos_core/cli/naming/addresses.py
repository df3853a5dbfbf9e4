"""Services and the addresses of instances, as the commands read and print them."""

from functools import partial
from typing import Final

import click

from nacos_core.cli.shared.commands import argument
from nacos_core.cli.shared.remote import live_names
from nacos_core.common.addresses import split_address
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError

_SERVICES: Final = live_names(
    lambda client, _: client.naming.names(group=click.get_current_context().params.get("group") or DEFAULT_GROUP)
)

service_argument: Final = partial(argument, "service", shell_complete=_SERVICES)


def parse_address(text: str) -> tuple[str, int]:
    """Split ``IP:PORT``. An IPv6 address may stand in brackets."""
    if (found := split_address(text)) is None:
        raise SettingsError(f"{text!r} is not IP:PORT")
    return found
