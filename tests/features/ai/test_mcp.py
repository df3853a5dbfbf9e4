"""MCP servers: commands of the log, and the index by name."""

from collections.abc import Callable, Mapping
from functools import partial

import msgspec
import pytest
import trio

import nacos_core
from nacos_core import _core
from nacos_core.domain.ai.rules import Reason, Refused, derive_id
from nacos_core.errors import CasMismatch, OverQuota
from nacos_core.features.ai import lifecycle, servers
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.kind import Actor
from nacos_core.features.ai.release import Release, address_of, read_release, select_tools
from nacos_core.features.ai.servers import MCP, id_of
from nacos_core.features.ai.state import Resource
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.quota_commands import SetQuotaDefaults
from nacos_core.features.config.transactions import Transaction
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Outcome, read_outcome
from nacos_core.replication.state_machine import StateMachine
from support.patience import PATIENCE_S
from support.wire.client import HttpAnswer, call_http

AUTHOR = Actor("ann", "10.0.0.1", 1_797_557_691_000)


def a_machine() -> tuple[StateMachine, _core.Hub]:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    return make_state_machine(hub, lambda: 1000), hub


class Registry:
    """Registry that applies changes at once."""

    def __init__(self) -> None:
        self.machine, self.hub = a_machine()
        self.index = self.machine[McpIndex]

    def get(self, name: str) -> Resource:
        return MCP.find(self.machine, "public", name) or MCP.new(self.machine, "public", name, AUTHOR)

    def build(
        self, change: Callable[..., Resource], asked: Release, name: str = "", **more: bool
    ) -> tuple[str, commands.Command]:
        before = self.get(name or asked.name)
        after = change(self.machine, before, AUTHOR, asked, **more)
        command = MCP.build(self.machine, before, after, "", AUTHOR)
        assert isinstance(command, Transaction), "members of 0.1.0 must understand it"
        return id_of(after), command

    def detail(self, name: str) -> Mapping[str, object]:
        return servers.read_detail(self.machine, self.get(name), lifecycle.select(MCP, self.get(name)), 0)

    def apply(self, command: commands.Command) -> Outcome:
        (raw,) = self.machine.apply([(1, 1000, msgspec.Raw(commands.encode(command)))])
        return read_outcome(raw)

    def create(self, name: str, **more: object) -> str:
        server_id, command = self.build(servers.create, release(name, **more))
        assert self.apply(command) is None
        return server_id

    def names(self) -> list[str]:
        return [name for name, _ in self.index.entries("public")]

    def stored(self) -> int:
        return self.hub.configs.count("public")


def release(name: str, version: str = "1", tools: bytes = b"", **more: object) -> Release:
    specification = {"name": name, "protocol": "stdio", "versionDetail": {"version": version}} | more
    return read_release("public", msgspec.json.encode(specification), tools, b"")


@pytest.fixture
def registry() -> Registry:
    return Registry()


def test_concurrent_creations_with_one_name_create_one_server(registry: Registry) -> None:
    (first_id, first), (second_id, second) = (
        registry.build(servers.create, release("a", description=text)) for text in ("first", "second")
    )
    assert first_id == second_id
    assert registry.apply(first) is None
    assert isinstance(registry.apply(second), CasMismatch)
    assert registry.detail("a")["description"] == msgspec.Raw(b'"first"')


@pytest.mark.thorough
async def test_nodes_that_create_one_name_concurrently_create_one_server() -> None:
    path, answers = "/nacos/v3/admin/ai/mcp", list[HttpAnswer]()
    form = {"serverSpecification": '{"name":"a","protocol":"stdio","version":"1"}'}

    async def ask(node: nacos_core.Node, method: str, path: str, form: dict[str, str] | None = None) -> None:
        call = partial(call_http, node.http_port or 0, method, path, form=form)
        answers.append(await trio.to_thread.run_sync(call))

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            async with trio.open_nursery() as nursery:
                for node in cluster.nodes:
                    nursery.start_soon(ask, node, "POST", path, form)
            assert sorted(each.status for each in answers) == [200, 409, 409]
            for node in cluster.nodes:
                await ask(node, "GET", f"{path}/list")
            assert [each.json["data"]["totalCount"] for each in answers[3:]] == [1, 1, 1]


def test_concurrent_releases_lose_no_version(registry: Registry) -> None:
    registry.create("a")
    (_, second), (_, third) = (registry.build(servers.add, release("a", each)) for each in ("2", "3"))
    assert registry.apply(second) is None
    assert isinstance(registry.apply(third), CasMismatch), "it would remove the second version from the list"
    _, third = registry.build(servers.add, release("a", "3"))
    assert registry.apply(third) is None
    assert [each.name for each in registry.get("a").versions] == ["1", "2", "3"]


def test_release_over_a_quota_changes_nothing(registry: Registry) -> None:
    registry.create("a")
    assert registry.stored() == 2
    registry.apply(SetQuotaDefaults(True, 100, 4, 1000))
    _, command = registry.build(servers.create, release("b", tools=b'{"tools":[]}'))
    assert isinstance(registry.apply(command), OverQuota)
    assert (registry.stored(), registry.names()) == (2, ["a"])
    _, command = registry.build(servers.update, release("a", description="d" * 1000), is_latest=True)
    assert isinstance(registry.apply(command), OverQuota)
    assert "description" not in registry.detail("a")
    registry.create("b")


def test_transaction_is_applied_completely_or_not_at_all(registry: Registry) -> None:
    def publish(data_id: str, content: bytes) -> PublishConfig:
        return PublishConfig("public", "g", data_id, content, "text")

    def transaction(md5: str, *publications: PublishConfig) -> Transaction:
        return Transaction("public", "g", "a", md5, list(publications), [RemoveConfig("public", "g", "old")])

    registry.apply(publish("old", b"0"))
    registry.machine.take_changed_configs()
    assert isinstance(registry.apply(transaction("0" * 32, publish("a", b"1"))), CasMismatch)
    assert registry.machine.take_changed_configs() == []
    assert registry.apply(transaction("", publish("a", b"1"), publish("b", b"1"))) is None
    assert registry.machine.take_changed_configs() == [("public", "g", name) for name in ("a", "b", "old")]
    assert isinstance(registry.apply(transaction("", publish("a", b"2"))), CasMismatch), "it exists by now"
    assert registry.apply(transaction(registry.hub.configs.md5("public", "g", "a"), publish("a", b"2"))) is None


def test_index_follows_the_stored_servers(registry: Registry) -> None:
    ids = {name: registry.create(name) for name in ("b", "a", "c")}
    assert registry.names() == ["a", "b", "c"]
    assert registry.index.find("public", "b") == ids["b"]
    assert registry.index.find("public", "") is None
    assert registry.index.find("other", "b") is None
    restored = Registry()
    restored.create("gone")
    restored.machine.restore(registry.machine.freeze().encode())
    assert restored.names() == ["a", "b", "c"]
    _, renamed = registry.build(servers.update, release("d", id=ids["a"]), "a", is_latest=True)
    registry.apply(renamed)
    assert registry.names() == ["b", "c", "d"]
    assert registry.create("a") != ids["a"], "that id is taken"
    registry.apply(MCP.build(registry.machine, registry.get("b"), None, "", AUTHOR))
    assert registry.names() == ["a", "c", "d"]


def test_ids_are_derived_from_names() -> None:
    made = {derive_id(namespace, name, attempt) for namespace in "ab" for name in "ab" for attempt in (0, 1)}
    assert len(made) == 8
    assert derive_id("a", "b", 0) in made
    assert all(each[14] == "8" and each[19] in "89ab" for each in made), "a UUID of version 8"


def test_tool_schemas_are_returned_unchanged(registry: Registry) -> None:
    tools = b'{"tools":[{"name":"t","inputSchema":{"default":null,"maximum":1e400,"b":1,"a":2}}],"toolsMeta":null}'
    registry.create("a", tools=tools)
    shown = registry.detail("a")["toolSpec"]
    assert bytes(shown) == tools.replace(b',"toolsMeta":null', b"")  # type: ignore[call-overload]


@pytest.mark.parametrize("tools", [b"", b"null", b"{}", b'{"tools":null,"toolsMeta":{}}'])
def test_document_without_tools_is_ignored(tools: bytes) -> None:
    assert select_tools(release("a", tools=tools)) is None


def test_size_of_documents_and_number_of_versions_are_limited(
    registry: Registry, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nacos_core.features.ai.release.MCP_DOCUMENT_BYTES_MAX", 100)
    with pytest.raises(Refused, match=r"serverSpecification.*at most 100") as refused:
        release("a", description="d" * 100)
    assert refused.value.reason is Reason.INVALID
    with pytest.raises(Refused, match="toolSpecification"):
        release("a", tools=b" " * 101)
    monkeypatch.setattr("nacos_core.features.ai.lifecycle.AI_VERSIONS_COUNT_MAX", 1)
    registry.create("a")
    with pytest.raises(Refused, match="the maximum"):
        registry.build(servers.add, release("a", "2"))
    registry.build(servers.update, release("a", "1"), is_latest=True)


@pytest.mark.parametrize(
    ("text", "protocol", "address"),
    [
        ("h", "http", ("h", 80)),
        ("h", "https", ("h", 443)),
        ("10.0.0.1:81", None, ("10.0.0.1", 81)),
        ("[::1]:81", None, ("::1", 81)),
        ("[::1]", None, ("::1", 443)),
        ("fe80::1", None, ("fe80::1", 443)),
    ],
)
def test_address_uses_the_default_port_of_its_protocol(text: str, protocol: str, address: tuple[str, int]) -> None:
    assert address_of(text, protocol) == address


@pytest.mark.parametrize("text", ["", ":80", "h:", "h:x", "h:99999"])
def test_invalid_address_is_refused(text: str) -> None:
    with pytest.raises(Refused, match="no address"):
        address_of(text, None)
