"""Names of the configurations in which Nacos stores AI resources and its own state.

In a set of such keys, an empty data id stands for a whole group, and the id of an MCP server for all its versions.
"""

import hashlib
import re
from typing import Final

from nacos_core.client.any_server.model import Key
from nacos_core.domain.ai.rules import LATEST_GROUP, RESOURCES_GROUP, SPECIFICATIONS_GROUP, TOOLS_GROUP, VERSIONS_GROUP
from nacos_core.features.ai.cards import service_name

CARDS_GROUP: Final = "agent"
"""The lists of versions until Nacos 3.2."""
CARD_GROUP: Final = "agent-version"
INTERNAL_GROUP: Final = "nacos_internal"
"""Nacos 3.2 and later keep their leases and the progress of their upgrades there. A copy would overwrite those."""
INTERNAL_NAMESPACE: Final = "_nacos_internal_"
"""It has only that group, and only a database shows it."""
MCP_GROUPS: Final = (VERSIONS_GROUP, SPECIFICATIONS_GROUP, TOOLS_GROUP, RESOURCES_GROUP)
GATEWAY_GROUPS: Final = (*MCP_GROUPS, LATEST_GROUP)
"""Gateways read these. A node has only public resources there, and Nacos 3.3 also private ones."""
UNKNOWN_SCOPE: Final = (
    "it may belong to a private AI resource, and every reader would see it: copy from Nacos as an administrator, or "
    "from its whole database. If it is public, give --unknown-scope public"
)
"""Why a configuration of those groups is refused if its resource is not known."""
_PREFIXES: Final = {"prompt": "prompt__", "skill": "skill_", "agentspec": "agentspec__"}
_MCP_ID_CHARACTERS: Final = 36
"""Each data id of an MCP server begins with its UUID."""

_is_version_group = re.compile(
    rf"({'|'.join(_PREFIXES.values())})(enc\.[0-9a-f]+__enc\.[0-9a-f]+|sha256\.[0-9a-f]{{64}})"
).fullmatch


def holds_version(key: Key) -> bool:
    """Return whether the name of a configuration shows that it is a file of a prompt, skill, agent spec or agent."""
    group, data_id = key
    if group == CARD_GROUP:
        return data_id.startswith(("agent__", _encode("agent__"), "sha256."))
    return bool(_is_version_group(group))


def list_covering_keys(key: Key) -> list[Key]:
    """Return all keys that stand for a configuration."""
    group, data_id = key
    return [key, (group, ""), *([(group, data_id[:_MCP_ID_CHARACTERS])] if group in MCP_GROUPS else ())]


def list_server_keys(server_id: str) -> set[Key]:
    """Return the configurations of an MCP server, also those of later versions."""
    return {(group, server_id) for group in MCP_GROUPS}


def list_unread_keys(kind: str, name: str, server_id: str | None) -> set[Key]:
    """Return the configurations of a resource whose versions are not known, apart from those of ``holds_version``."""
    if kind == "mcp":
        return list_server_keys(server_id) if server_id else set()
    return list_keys(kind, name, [])


def list_kind_keys(kind: str) -> set[Key]:
    """Return the groups with contents of a kind of resources, apart from those of ``holds_version``."""
    return {(group, "") for group in {"mcp": MCP_GROUPS, "prompt": (LATEST_GROUP,)}.get(kind, ())}


def list_keys(kind: str, name: str, versions: list[str]) -> set[Key]:
    """Return all configurations that a resource may have, unless it is an MCP server."""
    if kind == "agent":
        plain = service_name(name, "").removesuffix("::")
        old = {(CARD_GROUP, f"{plain}-{each}") for each in versions} | {(CARDS_GROUP, plain)}
        return old | {(CARD_GROUP, id) for each in versions for id in agent_data_ids(name, each)}
    own = {"prompt": {(LATEST_GROUP, f"{name}.json")}, "skill": {(f"skill_{name}", "skill_index.json")}}.get(kind, ())
    return {*own, *((group, "") for each in versions for group in version_groups(kind, name, each))}


def version_groups(kind: str, name: str, version: str) -> list[str]:
    """Return the spellings of the group with the files of a version."""
    prefix = _PREFIXES[kind]
    group = f"{prefix}{_encode(name)}__{_encode(version)}"
    return [group, prefix + _shorten(group)]


def data_ids(path: str) -> list[str]:
    """Return the spellings of the data id of a file. Releases differ in the characters that they encode."""
    return [_encode(path), path, _shorten(_encode(path)), _shorten(path)]


def agent_data_ids(name: str, version: str) -> list[str]:
    """Return the spellings of the data id of a version of an agent in Nacos 3.3."""
    if not re.fullmatch(r"[A-Za-z0-9-]+", name):
        name = "enc-" + re.sub(r"[^A-Za-z0-9]", lambda found: f"-{ord(found[0]):03d}", name)
    return data_ids(f"agent__{name}__{version}.json")


def _encode(text: str) -> str:
    return f"enc.{text.encode().hex()}"


def _shorten(text: str) -> str:
    return f"sha256.{hashlib.sha256(text.encode()).hexdigest()}"
