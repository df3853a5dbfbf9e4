"""Reading and changing single keys of configurations. It stores nothing of its own: the log holds whole contents."""

from typing import Final

from nacos_core.features.keys.api import changing, reading
from nacos_core.server.feature import Feature, Host
from nacos_core.server.key_reader import KeyReader


def _open(host: Host) -> None:
    host.keep_running("keys", host.keep(KeyReader(host.open_process)).run)
    host.keep(changing.Turns())


FEATURE: Final = Feature(endpoints=[reading, changing], open=_open)
