"""Index of MCP servers by name. It is built from the stored configurations and never stored itself."""

from bisect import bisect_left, insort
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.domain.ai.rules import MCP_GROUPS, VERSIONS_GROUP

if TYPE_CHECKING:
    from nacos_core._core import Hub

_VERSIONS_SUFFIX: Final = "-mcp-versions.json"

Entry: TypeAlias = tuple[str, str]
"""Name and id of a server."""


class _Named(msgspec.Struct):
    name: str


_read = msgspec.json.Decoder(_Named).decode


def versions_data_id(server_id: str) -> str:
    """Return the data id in ``VERSIONS_GROUP``."""
    return f"{server_id}{_VERSIONS_SUFFIX}"


class McpIndex:
    """Names and ids of the servers in all namespaces.

    Two servers can have the same name if a client publishes their configurations directly. The name then refers to the
    server with the first id.
    """

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._names: dict[tuple[str, str], str] = {}
        self._entries: dict[str, list[Entry]] = {}

    def note(self, namespace: str, group: str, data_id: str) -> None:
        """Update the index after a configuration was created, changed or removed."""
        server_id = data_id.removesuffix(_VERSIONS_SUFFIX)
        if group != VERSIONS_GROUP or server_id in ("", data_id):
            return
        entries = self._entries.setdefault(namespace, [])
        before = self._names.pop((namespace, server_id), None)
        if before is not None:
            del entries[bisect_left(entries, (before, server_id))]
        name = self._read_name(namespace, data_id)
        if name:
            self._names[namespace, server_id] = name
            insort(entries, (name, server_id))
        if not entries:
            del self._entries[namespace]

    def find(self, namespace: str, name: str) -> str | None:
        """Return the id of the server with this name, or None."""
        entries = self._entries.get(namespace, [])
        place = bisect_left(entries, (name, ""))
        return entries[place][1] if place < len(entries) and entries[place][0] == name else None

    def name_of(self, namespace: str, server_id: str) -> str | None:
        """Return the name of the server with this id, or None."""
        return self._names.get((namespace, server_id))

    def find_owner(self, key: Key) -> str | None:
        """Return the id of the server to which a configuration belongs, or None."""
        namespace, group, data_id = key
        ids = (data_id[:at] for at, each in enumerate(data_id) if each == "-" and group in MCP_GROUPS)
        return next((each for each in ids if (namespace, each) in self._names), None)

    def entries(self, namespace: str) -> Sequence[Entry]:
        """Return all servers of a namespace, sorted by name."""
        return tuple(self._entries.get(namespace, ()))

    def _read_name(self, namespace: str, data_id: str) -> str | None:
        config = self._hub.configs.get(namespace, VERSIONS_GROUP, data_id)
        try:
            return None if config is None else _read(config.content).name
        except DECODING_ERRORS:
            return None
