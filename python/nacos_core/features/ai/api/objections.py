"""Objects to writes of configurations that would change what the registry has published (docs/reference/ai.md)."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final, Literal

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.common.objections import Objection
from nacos_core.common.wording import action
from nacos_core.domain.ai import rules
from nacos_core.features.ai.documents import PARTS, ServerRecord, find_server, read_server
from nacos_core.features.ai.index import McpIndex, versions_data_id
from nacos_core.features.ai.ownership import COPY_GROUPS
from nacos_core.features.ai.state import Resources
from nacos_core.features.config.commands import DescribeConfig
from nacos_core.features.config.edits import find_config_edits
from nacos_core.features.config.gray_commands import PublishGray, RemoveGray
from nacos_core.server.authorization import may
from nacos_core.server.context import Context
from nacos_core.server.steps import Request, Write

type _Effect = Literal["drops", "changes", "moves", "copy", "unread"]

_TEXTS: Final[dict[_Effect, str]] = {
    "drops": "this write removes the published version {version} of the MCP server {name}",
    "changes": "this write changes the published version {version} of the MCP server {name}",
    "moves": "this write moves `latest` of the MCP server {name} from {version} to {next}",
    "copy": "clients that watch the prompt {name} would no longer get its latest version {version}",
    "unread": "this write replaces {name}, which belongs to the AI registry",
}
_DATA_IDS: Final = {rules.SPECIFICATIONS_GROUP: rules.specification_data_id} | {it[0]: it[2] for it in PARTS.values()}


class RegistryObjector:
    """A step of the stage ``objections``. The registry's own commands say what they do, so they pass."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state

    def check(self, writes: Sequence[Write]) -> Iterator[None]:
        """Object to writes that replace configurations of the registry."""
        request, contents = writes[0].request, dict[Key, bytes | None]()
        assert request is not None, "only requests pass this stage"
        for write in writes:
            if own := dict(self._list_contents(write)):
                contents |= own
                write.reads_content = True
            yield
        for key in contents:
            writes[0].findings.objections += self._object(request, key, contents)
            yield

    def _list_contents(self, write: Write) -> Iterator[tuple[Key, bytes | None]]:
        """Yield the configurations of the registry that a write sets, with None for a removal."""
        configs = self._state.hub.configs
        for edit in find_config_edits(write.command, self._state):
            is_formal = not isinstance(edit, DescribeConfig | PublishGray | RemoveGray)
            if (
                edit.group in COPY_GROUPS
                and is_formal
                and (edit.replaced_versions(configs) or not configs.md5(*edit.key))
            ):
                new = edit.new_version(configs)
                yield edit.key, new and new.content

    def _object(self, request: Request, key: Key, contents: dict[Key, bytes | None]) -> Iterator[Objection]:
        (namespace, group, data_id), content = key, contents[key]
        if (old := self._state.hub.configs.get(*key)) is None:
            yield from self._object_to_namesake(request, key, content)
        elif not may(self._context, request, "r", "config", key):  # silence would confirm a guess of the content
            yield _build("unread", key, data_id)
        elif old.content == content:
            return
        elif group == rules.LATEST_GROUP:
            prompt = self._state[Resources].get((namespace, "prompt", data_id.removesuffix(".json")))
            if prompt is not None and prompt.latest is not None and not prompt.is_private:
                yield _build("copy", key, prompt.name, prompt.latest.name)
        elif (before := self._find_server(key)) is not None:
            list_key = namespace, rules.VERSIONS_GROUP, versions_data_id(before.id)
            after = _read_list(list_key, contents[list_key]) if list_key in contents else before
            if key == list_key:
                yield from _object_to_list(key, before, after)
                return
            for version in (each.version for each in before.versions if after and after.find(each.version)):
                if group in _DATA_IDS and _DATA_IDS[group](before.id, version) == data_id:
                    is_dropped = content is None and group == rules.SPECIFICATIONS_GROUP
                    yield _build("drops" if is_dropped else "changes", list_key, before.name, version)

    def _object_to_namesake(self, request: Request, key: Key, content: bytes | None) -> Iterator[Objection]:
        """Object to a new server that takes the name of another one, as a clone from another namespace can."""
        if key[1] != rules.VERSIONS_GROUP or (after := _read_list(key, content)) is None:
            return
        hidden_id = self._state[McpIndex].find(key[0], after.name) or ""
        if hidden_id <= after.id or self._state[Resources].get((key[0], "mcp", after.name)):  # that one keeps the name
            return
        hidden = key[0], key[1], versions_data_id(hidden_id)
        if not may(self._context, request, "r", "config", hidden):
            yield _build("unread", key, after.name)
        elif (before := self._find_server(hidden)) is not None:
            yield from _object_to_list(key, before, after)
            yield from (
                _build("changes", key, after.name, it.version) for it in before.versions if after.find(it.version)
            )

    def _find_server(self, key: Key) -> ServerRecord | None:
        with suppress(rules.Unreadable):  # a damaged list may be repaired
            if server_id := self._state[McpIndex].find_owner(key):
                return find_server(self._state.hub, key[0], server_id)
        return None


def _read_list(key: Key, content: bytes | None) -> ServerRecord | None:
    server_id = key[2].removesuffix(versions_data_id(""))
    with suppress(*DECODING_ERRORS):  # clients get no version from an invalid list
        return None if content is None or server_id == key[2] else read_server(key[0], server_id, content)
    return None


def _object_to_list(key: Key, before: ServerRecord, after: ServerRecord | None) -> Iterator[Objection]:
    for each in before.versions:
        if after is None or after.find(each.version) is None:
            yield _build("drops", key, before.name, each.version)
    if after is not None and before.latest and after.latest not in ("", before.latest):
        yield _build("moves", key, before.name, before.latest, after.latest)


def _build(effect: _Effect, key: Key, name: str, version: str = "", next: str = "") -> Objection:
    arguments = {"kind": effect, "name": name, "version": version, "next": next}
    remedy = t"leave out the configurations of the registry, and change it with {action('ai')}"
    return Objection.of("published-version", _TEXTS[effect].format_map(arguments), remedy, "/".join(key), arguments)
