"""Namespaces, which separate configurations and services."""

from typing import Final

from nacos_core.features.namespaces import commands
from nacos_core.features.namespaces.api import console, namespaces
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    host.keep(NamespaceService(host.context.state[Namespaces], host.random_bytes))


FEATURE: Final = Feature(
    state=[lambda state: Namespaces()],
    commands=commands.COMMANDS,
    endpoints=[console, namespaces],
    open=_open,
)
