"""The arguments that name a configuration and its events."""

from typing import Final

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument
from nacos_core.cli.shared.remote import live_names

EVENT: Final = kinds.numeral("an event number: `config history` lists them")
EVENT_HELP: Final = (
    "the version before this change or event; for the one that created the configuration, the first version"
)
_DATA_IDS: Final = live_names(lambda client, typed: (each.data_id for each in client.config.list(f"{typed}*")))

data_id_argument: Final = argument("data_id", shell_complete=_DATA_IDS)
