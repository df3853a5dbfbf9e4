"""The files of a version."""

from typing import Final, TypeAlias

type Files = dict[str, bytes]
"""Contents by path."""
Modes: TypeAlias = dict[str, bool]
"""Whether a file is executable, by path. Files that are not listed are executable if they begin with ``#!``."""


SERVER: Final = "server.json"
TOOLS: Final = "tools.json"
RESOURCES: Final = "resources.json"
ENDPOINT: Final = "endpoint.json"
"""The files of an MCP server. The last one is not stored: it becomes a service, and a reference in the first."""
