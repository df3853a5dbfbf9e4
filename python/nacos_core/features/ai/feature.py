"""The AI registry. A node that does not use it loads only its state and its command."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.domain.ai.rules import VERSIONS_GROUP
from nacos_core.features.ai.api import (
    capabilities,
    cards,
    endpoints,
    grpc,
    packages,
    prompts,
    resources,
    servers,
    tools,
    uploads,
)
from nacos_core.features.ai.api.access import withholds_past
from nacos_core.features.ai.api.objections import RegistryObjector
from nacos_core.features.ai.commands import COMMANDS
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.ownership import COPY_GROUPS
from nacos_core.features.ai.state import Resources
from nacos_core.features.config.questioned import is_questioned
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.feature import Feature, Host
from nacos_core.server.steps import Step

_ABILITIES: Final = {
    "mcp": True,
    "mcpDraftRelease": True,
    "agent": True,
    "agentCardV1": True,
    "radV1": False,
    "radWatchV1": False,
}


def _make_index(state: StateMachine) -> McpIndex:
    index = McpIndex(state.hub)
    state.watch_group(VERSIONS_GROUP, index.note)
    return index


def _open(host: Host) -> None:
    host.context.withholders.update(dict.fromkeys(COPY_GROUPS, partial(withholds_past, host.context)))


def _steps(host: Host) -> Iterator[Step]:
    yield Step("objections", is_questioned, RegistryObjector(host.context).check)


FEATURE: Final = Feature(
    state=[_make_index, lambda state: Resources()],
    commands=COMMANDS,
    endpoints=[capabilities, cards, endpoints, grpc, packages, prompts, resources, servers, tools, uploads],
    abilities=_ABILITIES,
    open=_open,
    steps=_steps,
    is_served=lambda settings: settings.ai,
)
