"""Errors of the registry, rules for the names of MCP servers, and names of the configurations and services that
store them.

Nacos uses the same names, and gateways read these configurations over the ordinary API (docs/reference/ai.md).
"""

import hashlib
import re
from enum import Enum
from typing import Final

from nacos_core.common.wording import Message
from nacos_core.errors import Coded, InvalidParameter, ParameterRefused

MCP_NAME_CHARACTERS_MAX: Final = 128
MCP_VERSION_CHARACTERS_MAX: Final = 128


VERSIONS_GROUP: Final = "mcp-server-versions"
"""One configuration per server: the fields that lists show, and all versions."""
SPECIFICATIONS_GROUP: Final = "mcp-server"
"""One configuration per version."""
TOOLS_GROUP: Final = "mcp-tools"
"""One configuration per version with tools."""
RESOURCES_GROUP: Final = "mcp-resources"
"""One configuration per version with resources."""
MCP_GROUPS: Final = (VERSIONS_GROUP, SPECIFICATIONS_GROUP, TOOLS_GROUP, RESOURCES_GROUP)
ENDPOINTS_GROUP: Final = "mcp-endpoints"
"""Group of the services for endpoints, unless a server refers to another service."""
LATEST_GROUP: Final = "nacos-ai-prompt"
"""Has a copy of the latest version of each prompt that is not private, for clients that watch configurations."""

_is_name = re.compile(r"[a-zA-Z0-9_./-]+").fullmatch
_is_version = re.compile(r"[a-zA-Z0-9_.:-]+").fullmatch  # versions are part of data ids
_is_id = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}").fullmatch


class Reason(Enum):
    """Reason of a refusal. Each has its own error code in the protocol."""

    MISSING = "missing"
    """A parameter is missing."""
    INVALID = "invalid"
    """A parameter is invalid."""
    EXISTS = "exists"
    """The name or id of a new server is taken."""
    NOT_FOUND = "not found"
    """There is no such resource or version, and its kind has no code of its own."""
    AGENT_ABSENT = "agent absent"
    AGENT_VERSION_ABSENT = "agent version absent"
    AGENT_VERSION_EXISTS = "agent version exists"
    ABSENT = "absent"
    """There is no such MCP server."""
    VERSION_ABSENT = "version absent"
    VERSION_EXISTS = "version exists"
    SERVICE_ABSENT = "service absent"
    """The server has no service for registering endpoints."""


_CODES: Final = {
    Reason.MISSING: (400, (10000, "parameter missing")),
    Reason.INVALID: (400, (20002, "parameter validate error")),
    Reason.EXISTS: (409, (20005, "resource conflict")),
    Reason.NOT_FOUND: (404, (20004, "resource not found")),
    Reason.AGENT_ABSENT: (404, (50100, "Agent not found")),
    Reason.AGENT_VERSION_ABSENT: (404, (50101, "Agent version not found")),
    Reason.AGENT_VERSION_EXISTS: (409, (50102, "Agent version already existed")),
    Reason.ABSENT: (404, (50000, "MCP server not found")),
    Reason.VERSION_ABSENT: (404, (50001, "MCP server version not found")),
    Reason.VERSION_EXISTS: (409, (50002, "MCP server version has existed")),
    Reason.SERVICE_ABSENT: (404, (50003, "MCP server ref endpoint service not found")),
}


class Refused(InvalidParameter, Coded):
    """A request to the AI registry is invalid. The message says why."""

    def __init__(self, reason: Reason, text: Message) -> None:
        super().__init__(text)
        self.reason = reason
        self.status, self.code = _CODES[reason]


class Unreadable(Coded):
    """The stored data of a server is invalid. Another client has published it."""

    status, code = 500, (30000, "server error")


def specification_data_id(server_id: str, version: str) -> str:
    """Return the data id in ``SPECIFICATIONS_GROUP``."""
    return f"{server_id}-{version}-mcp-server.json"


def tools_data_id(server_id: str, version: str) -> str:
    """Return the data id in ``TOOLS_GROUP``."""
    return f"{server_id}-{version}-mcp-tools.json"


def resources_data_id(server_id: str, version: str) -> str:
    """Return the data id in ``RESOURCES_GROUP``."""
    return f"{server_id}-{version}-mcp-resources.json"


def endpoints_service_name(name: str, version: str) -> str:
    """Return the service name in ``ENDPOINTS_GROUP``."""
    return f"{name}::{version}"


def derive_id(namespace: str, name: str, attempt: int) -> str:
    """Derive the id of a new server from its name: a UUID of version 8 (RFC 9562).

    If two nodes create a server with the same name at the same time, both use the same id, and the log accepts only
    one.

    Args:
        attempt: 0 at first. Increase it if the id is taken by a server that was renamed.
    """
    digest = bytearray(hashlib.blake2b(f"{namespace}/{name}/{attempt}".encode(), digest_size=16).digest())
    digest[6] = digest[6] & 0x0F | 0x80
    digest[8] = digest[8] & 0x3F | 0x80
    digits = digest.hex()
    return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))


def check_name(name: str) -> None:
    """Check the name of a server. An empty one is accepted.

    Raises:
        ParameterRefused: the name is too long or has illegal characters.
    """
    if len(name) > MCP_NAME_CHARACTERS_MAX:
        text = f"the param length should not exceed {MCP_NAME_CHARACTERS_MAX}."
        raise ParameterRefused(f"Param 'mcpName' is illegal, {text}")
    if name and not _is_name(name):
        raise ParameterRefused("Param 'mcpName' is illegal, illegal characters should not appear in the param.")


def check_id(server_id: str) -> None:
    """Raise ``Refused`` for an id that is not a UUID."""
    if not _is_id(server_id):
        text = "parameter `serverSpecification.id` is not match uuid pattern,  must obey uuid pattern"
        raise Refused(Reason.INVALID, text)


def spell_version(version: str) -> str:
    """Return a version as it is stored. A data id cannot hold the ``+`` before build metadata, so it becomes ``_``."""
    return version.replace("+", "_")


def check_version(version: str) -> None:
    """Raise ``Refused`` for a version that cannot be part of a data id."""
    if len(version) > MCP_VERSION_CHARACTERS_MAX:
        text = f"has {len(version)} characters, at most {MCP_VERSION_CHARACTERS_MAX} are allowed"
    elif not _is_version(version):
        text = f"may only contain letters, digits, '-', '_', '.' and ':', got {version!r}"
    else:
        return
    raise Refused(Reason.INVALID, f"the version in parameter `serverSpecification` {text}")
