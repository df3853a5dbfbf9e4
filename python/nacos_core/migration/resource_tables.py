"""Reads the AI registry from the tables of a Nacos: two of its own, and configurations with the contents."""

import base64
import binascii
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final

import msgspec

from nacos_core.client.any_server.model import Key
from nacos_core.domain.ai.files import Files
from nacos_core.errors import InvalidParameter
from nacos_core.features.ai.cards import CARD, SERVICE, URL
from nacos_core.features.ai.kinds import KINDS
from nacos_core.features.ai.package_cards import Card, CardFile, file_id
from nacos_core.features.ai.packages import AGENT_SPEC, SKILL
from nacos_core.migration import resource_keys
from nacos_core.migration.resource_keys import CARD_GROUP, CARDS_GROUP
from nacos_core.migration.resources import (
    NEUTRAL_AGENT,
    UNREADABLE,
    Found,
    Resource,
    ResourceVersion,
    mcp_keys,
    read_tags,
    refuse,
    write_prompt,
)

_KEY: Final = ("namespace_id", "type", "name")
TABLES: Final = {
    "ai_resource": (*_KEY, "c_desc", "status", "biz_tags", "ext", "version_info", "scope", "owner"),
    "ai_resource_version": (*_KEY, "id", "version", "status", "author", "c_desc", "storage"),
}

_BINARY: Final = tuple(f".{each}" for each in "bin cur eot gif ico jpeg jpg otf pdf png ttf webp woff woff2".split())  # noqa: SIM905
"""Nacos stores the files of skills with these endings in base64. The tables do not say so."""
_TEXT: Final = (".md", ".txt", ".json", ".yaml", ".yml")


class ResourceTables:
    """The resources of one namespace."""

    def __init__(self, db: sqlite3.Connection, namespace: str) -> None:
        self._db, self._namespace = db, namespace

    def load(self) -> Found:
        """Return the resources, and remarks about rows that are not understood."""
        found: Found = []
        seen = set()
        query = f"SELECT {', '.join(TABLES['ai_resource'][1:])} FROM ai_resource WHERE namespace_id = ?"
        for kind, name, *row in self._select(query):
            try:
                if (kind, name) in seen:
                    found.append(refuse(self._namespace, kind, name, "it has several rows: only the first is copied"))
                elif kind not in KINDS:
                    found.append(refuse(self._namespace, kind, name, "this kind is not supported"))
                else:
                    found.append(self._read(kind, name, *row))
            except UNREADABLE as error:
                found.append(refuse(self._namespace, kind, name, error, _find_storage(kind, name, ext=row[3])))
            seen.add((kind, name))
        lone = set(self._select("SELECT type, name FROM ai_resource_version WHERE namespace_id = ?")) - seen
        found += [refuse(self._namespace, kind, name, "ai_resource lacks it") for kind, name in lone]
        query = "SELECT data_id, content FROM config_info WHERE tenant_id = ? AND group_id = ?"
        for data_id, content in self._select(query, CARDS_GROUP):
            with suppress(*UNREADABLE):  # an ordinary configuration in this group
                if ("agent", (agent := self._read_cards(data_id, msgspec.json.decode(content))).name) not in seen:
                    found.append(agent)
        return found

    def _select(self, query: str, *values: str) -> list[Any]:
        return self._db.execute(query, (self._namespace, *values)).fetchall()

    def _find(self, groups: list[str], data_ids: list[str]) -> str | None:
        query = "SELECT coalesce(content, '') FROM config_info WHERE tenant_id = ? AND group_id = ? AND data_id = ?"
        return next((row[0] for group in groups for id in data_ids for row in self._select(query, group, id)), None)

    def _get(self, groups: list[str], data_ids: list[str], path: str) -> str:
        if (found := self._find(groups, data_ids)) is None:
            raise InvalidParameter(
                f"config_info lacks its {path}; Nacos may use another storage: copy from its address"
            )
        return found

    def _read(self, kind: str, name: str, *row: str | None) -> Resource:
        description, status, tags, ext, info, scope, owner = row
        labels = msgspec.convert(msgspec.json.decode(info or "{}").get("labels") or {}, dict[str, str])
        found = Resource(
            kind,
            name=name.strip(),
            versions=[],
            labels=labels,
            description=None,
            tags=read_tags(tags),
            scope=scope,
            owner=owner,
            enabled=status != "disable",
        )
        if kind in ("prompt", "agentspec"):  # the others have it in their files
            found.description = description
        if kind == "mcp":
            found.server_id = msgspec.json.decode(ext or "{}")["mcpId"]
        query = """SELECT coalesce(version, ''), status, author, c_desc, storage FROM ai_resource_version
            WHERE namespace_id = ? AND type = ? AND name = ? ORDER BY cast(id AS INTEGER), rowid"""
        for version, status, author, message, storage in self._select(query, kind, name):
            found.versions.append(
                ResourceVersion(
                    version, status, partial(self._load, found, description or "", version, storage), author, message
                )
            )
        return found

    async def _load(self, resource: Resource, description: str, version: str, storage: str | None) -> Files:
        if resource.kind == "mcp":
            return self._load_mcp_server(resource, version)
        if resource.kind == "agent":
            return self._load_agent(resource, version)
        groups = resource_keys.version_groups(resource.kind, resource.name, version)

        def get(path: str) -> str:
            return self._get(groups, resource_keys.data_ids(path), path)

        if resource.kind == "prompt":
            return write_prompt(msgspec.json.decode(get("content.json")))
        if resource.kind == "skill":
            files = {path: _decode(path, get(path)) for path in msgspec.json.decode(storage or "{}")["files"]}
            return files | Card(resource.name, description, get(SKILL.main)).read(SKILL)
        return _load_agent_spec(get)

    def _load_mcp_server(self, resource: Resource, version: str) -> Files:
        files = {}
        for path, (group, data_id) in mcp_keys(resource.server_id, version).items():
            if text := self._find([group], [data_id]):
                files[path] = text.encode()
        return files

    def _load_agent(self, resource: Resource, version: str) -> Files:
        content = self._get([CARD_GROUP], resource_keys.agent_data_ids(resource.name, version), "card")
        first, *others = msgspec.json.decode(content)["callInterfaces"]
        if others or first["protocol"] != "a2a":
            raise InvalidParameter(NEUTRAL_AGENT)
        registration = SERVICE if (first.get("endpointSourceOrder") or [""])[0] == "RUNTIME" else URL
        return {CARD: msgspec.json.encode(first["nativeDescriptor"] | {"registrationType": registration})}

    def _read_cards(self, data_id: str, listed: Any) -> Resource:
        async def load(version: str) -> Files:
            return {CARD: self._get([CARD_GROUP], [f"{data_id}-{version}"], "card").encode()}

        names = msgspec.convert([listed["name"], *(each["version"] for each in listed["versionDetails"])], list[str])
        versions = [ResourceVersion(each, "online", partial(load, each)) for each in names[1:]]
        return Resource("agent", names[0], versions, {"latest": listed["latestPublishedVersion"]})


def _find_storage(kind: str, name: str, ext: str | None) -> set[Key]:
    """Return the configurations of a resource whose row is not understood, as far as the row names them."""
    with suppress(*UNREADABLE):
        server_id = msgspec.json.decode(ext or "{}")["mcpId"] if kind == "mcp" else None
        return resource_keys.list_unread_keys(kind, name, server_id)
    return set()


def _load_agent_spec(get: Callable[[str], str]) -> Files:
    """Return the main file of an agent specification, and the files that it names."""
    main = msgspec.json.decode(get(AGENT_SPEC.main))
    paths = [f"resource_{file_id(each.get('type') or '', each['name'])}.json" for each in main.get("resources") or ()]
    others = {each: msgspec.json.decode(get(each), type=CardFile) for each in paths}
    return Card(content=msgspec.convert(main.get("content") or "", str), resource=others).read(AGENT_SPEC)


def _decode(path: str, content: str) -> bytes:
    """Return a file of a skill. With an ending of neither list, one unbroken line of base64 counts as encoded."""
    name = path.lower()
    if name.endswith(_BINARY) or (len(content) >= 16 and not name.endswith(_TEXT)):
        with suppress(binascii.Error):
            return base64.b64decode(content.encode(), validate=True)
    return content.encode()
