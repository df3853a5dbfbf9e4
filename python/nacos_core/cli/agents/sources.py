"""The parts that the sources of a file share, and the simpler source: a configuration."""

from collections.abc import AsyncIterator, Callable, Hashable
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import NamedTuple, Protocol

from nacos_core import Client, Config, NotFound
from nacos_core.domain.naming.file_states import FileInput
from nacos_core.errors import ConfigRefused


class Watches(Protocol):
    """The states that a file depends on."""

    client: Client

    async def read[State](
        self, name: Hashable, watch: Callable[[], AbstractAsyncContextManager[AsyncIterator[State]]]
    ) -> State:
        """Return the latest state, and build the file again after each later one."""


class Content(NamedTuple):
    """A version of the file."""

    text: str
    config: Config | None = None
    """The server gets a report on it."""
    addresses: frozenset[tuple[FileInput, str]] = frozenset()
    """The service and the address of each instance that the template has got."""


class Source(Protocol):
    """Builds the content of a file."""

    inputs: set[FileInput]
    """The configuration, or the services that a template has asked for so far."""
    has_all_inputs: bool

    async def build(self, watches: Watches) -> Content:
        """Return the present content."""


class ConfigSource:
    """A configuration as its clients get it."""

    def __init__(self, data_id: str, group: str) -> None:
        self.data_id, self.group = data_id, group
        self.inputs, self.has_all_inputs = {FileInput("config", group, data_id)}, True

    async def build(self, watches: Watches) -> Content:
        """Return the present content."""
        found = await watches.read(self, partial(watches.client.config.watch, self.data_id, group=self.group))
        config = require_plain(watches.client, found, self.data_id, self.group)
        return Content(config.text, config)


def require_plain(client: Client, config: Config | None, data_id: str, group: str) -> Config:
    """Return a configuration that a program without a client can use."""
    if config is None:
        raise NotFound(f"{client.namespace} has no {data_id} of group {group}")
    if config.encrypted_data_key:
        raise ConfigRefused(f"only a client with its key can decrypt {data_id}")
    return config
