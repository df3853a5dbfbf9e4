"""The registry of MCP servers. They are stored as configurations."""

from typing import Final

from nacos_core.features.ai.api import grpc, servers, tools
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.rules import VERSIONS_GROUP
from nacos_core.features.ai.servers import McpServers
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.feature import Feature, Host


def _make_index(state: StateMachine) -> McpIndex:
    index = McpIndex(state.hub)
    state.watch_group(VERSIONS_GROUP, index.note)
    return index


def _open(host: Host) -> None:
    host.keep(McpServers(host.hub, host.context.state[McpIndex]))


FEATURE: Final = Feature(state=[_make_index], endpoints=[servers, tools, grpc], open=_open)
