"""Stored data stays within its share of the memory: complete nodes in simulated time, with a limit of 200 KiB."""

import random
from collections.abc import AsyncIterator, Callable
from contextlib import suppress

import pytest
import trio

from nacos_core import open_node
from nacos_core.errors import MemoryFull
from nacos_core.features.accounts.commands import CreateUser, RemoveUser, SetAdministrator
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resource, Resources, ResourceVersion
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest, RejectRequest
from nacos_core.features.changes.review.commands.protections import Permit
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.cluster.memory import feature, rules
from nacos_core.features.cluster.memory.rules import Room
from nacos_core.features.cluster.memory.tasks.admission import MemoryAdmission
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, revision_of
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, RollbackConfig
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.locks.commands import AcquireLock, ReleaseLock
from nacos_core.features.namespaces.commands import CreateNamespace
from nacos_core.features.naming.changes import CreateService, DeleteService, Selector, write_change
from nacos_core.features.naming.commands import ChangeMetadata, RegisterPersistent
from nacos_core.node import Node
from nacos_core.node.features import FEATURES
from nacos_core.replication.commands import Command, encode
from nacos_core.system.memory import MIB, SMALLEST_SHARE
from support.distro_nodes import NAMES, Nodes, play

LIMIT = 200 * 1024
RESERVE = LIMIT // 4
LARGE = 20_000


def set_memory(monkeypatch: pytest.MonkeyPatch, memory_bytes: int) -> None:
    """Set the memory of the nodes that start from now on."""
    monkeypatch.setattr(feature, "memory_bytes_max", lambda: memory_bytes)


@pytest.fixture(autouse=True)
def _small_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    set_memory(monkeypatch, LIMIT * SMALLEST_SHARE)


@pytest.fixture
async def node() -> AsyncIterator[Node]:
    async with open_node(port=None) as opened:
        yield opened


def config(number: int, size: int = LARGE, name: str = "") -> PublishConfig:
    return PublishConfig("public", "G", name or f"c{number}", str(number).encode().ljust(size), "text")


def skill(number: int, files_count: int = 1, size: int = LARGE) -> ChangeResource:
    version = ResourceVersion("1", "draft", files={str(each): bytes(size) for each in range(files_count)})
    resource = Resource("public", "skill", f"s{number}", versions=(version,))
    return ChangeResource(*resource.key, 0, resource, "upload")


def request(number: int) -> SaveRequest:
    return SaveRequest(0, "ann", "why", None, False, [encode(config(number))])


def service(number: int) -> ChangeMetadata:
    return ChangeMetadata("public", "G", f"s{number}", write_change(CreateService(False, 0.0, {}, Selector("none"))))


async def apply(node: Node, command: Command) -> object:
    return await node._proposer.apply(command)


async def fill(node: Node, make: Callable[[int], Command] = config, first: int = 0) -> int:
    """Apply commands until one is refused, and return how many were accepted."""
    for count in range(2000):
        try:
            await apply(node, make(first + count))
        except MemoryFull:
            return count
    pytest.fail("nothing is refused")


def stored_bytes(node: Node) -> int:
    return node.state_machine.freeze().measure().bytes_count


def troubles(node: Node) -> list[str]:
    return [each.text for each in node.standing.troubles() if each.kind == "memory_short"]


KINDS: dict[str, Callable[[int], Command]] = {
    "large configurations": config,
    "small configurations": lambda number: config(number, 1),
    "gray releases": lambda number: PublishGray("public", "G", f"c{number}", "g", 1, "tag", "t", bytes(LARGE), "text"),
    "applies": lambda number: ApplyChanges([ConfigChange(config(number), "")]),
    "permitted changes": lambda number: Permit("ann", config(number)),
    "requests": request,
    "skills": skill,
    "empty files": lambda number: skill(number, 100, 0),
    "namespaces": lambda number: CreateNamespace(f"n{number}", "x" * 1000),
    "services": service,
    "instances": lambda number: RegisterPersistent("public", "G", f"s{number}", b'{"ip":"10.0.0.1","port":80}'),
    "users": lambda number: CreateUser(f"u{number}", "x" * 1000),
    "locks": lambda number: AcquireLock(f"{number:250}", 60_000),
}


@pytest.mark.sweep(2)
@pytest.mark.parametrize("kind", KINDS)
async def test_every_kind_of_data_is_refused_before_the_log(node: Node, kind: str) -> None:
    make = KINDS[kind]
    count = await fill(node, make)
    reserve = RESERVE if make(0).growth(node.state_machine).may_use_reserve else 0
    assert 0.75 * LIMIT < stored_bytes(node) - reserve <= LIMIT
    index = node.raft.last_log_index
    with pytest.raises(MemoryFull, match=r"limit is 0\.2 MiB.*Nothing was written: remove data"):
        await apply(node, make(count))
    assert node.raft.last_log_index == index


async def test_versions_and_rollbacks_give_way_instead_of_being_refused(node: Node) -> None:
    for number in range(12):
        await apply(node, PublishConfig("public", "G", "same", random.Random(number).randbytes(2 * LARGE), "text"))
        await apply(node, RollbackConfig("public", "G", "same", node.hub.configs.last_event_id))
        await apply(node, PublishConfig("public", "G", "same", random.Random(99).randbytes(2 * LARGE), "text"))
        assert stored_bytes(node) <= LIMIT


async def test_full_node_keeps_removals_locks_and_passwords(node: Node) -> None:
    await apply(node, skill(0))
    await apply(node, service(0))
    await fill(node, lambda number: config(number, 1))
    assert await apply(node, AcquireLock("job", 60_000))
    await fill(node, KINDS["users"])
    key = ("public", "skill", "s0")
    for command in (
        SetAdministrator("nacos", "hash", bytes(32)),
        ReleaseLock("job"),
        RemoveUser("u0"),
        Permit("ann", RemoveConfig("public", "G", "c0")),
        ApplyChanges(
            [ConfigChange(RemoveConfig("public", "G", "c1"), revision_of(node.hub.configs.get("public", "G", "c1")))]
        ),
        ChangeMetadata("public", "G", "s0", write_change(DeleteService())),
        ChangeResource(*key, node.state_machine[Resources].get(key).revision, None, "delete"),
    ):
        await apply(node, command)


async def test_removed_configuration_stays_in_the_history_until_its_room_is_needed(node: Node) -> None:
    count = await fill(node)
    for number in range(3):
        await apply(node, RemoveConfig("public", "G", f"c{number}"))
    events_count = node.hub.configs.history_size()[0]
    assert events_count == count + 3
    await apply(node, config(100))
    assert node.hub.configs.history_event(events_count) is not None, "the last removal can still be taken back"
    assert await fill(node, first=101) == 2


async def test_write_that_cannot_fit_costs_no_history(node: Node) -> None:
    await apply(node, config(0))
    await apply(node, RemoveConfig("public", "G", "c0"))
    with pytest.raises(MemoryFull):
        await apply(node, config(1, LIMIT))
    assert node.hub.configs.history_size()[0] == 2


async def test_closed_requests_make_room_and_approvals_need_it(node: Node) -> None:
    count = await fill(node, request)
    await fill(node, lambda number: config(1000 + number, 1))
    with pytest.raises(MemoryFull):
        await apply(node, ApproveRequest(1, "bob", 1, ""))
    for id in range(2, count + 1):
        await apply(node, RejectRequest(id, "bob", 1, ""))
    assert await apply(node, ApproveRequest(1, "bob", 1, "")) == "applied"
    assert await fill(node, first=100) >= 2 * (count - 1) - 1
    assert len(node.state_machine[Reviews].closed()) <= 1


async def test_unchanged_content_is_not_refused_for_its_estimate(node: Node) -> None:
    for _ in range(3 * LIMIT // LARGE):
        await apply(node, config(0))


def test_commands_that_remove_are_never_refused() -> None:
    commands = [each for it in FEATURES for each in it.commands]
    words = ("Remove", "Deregister", "Release", "Unbind", "Unclaim", "Unprotect", "Expire", "Renew", "Trim", "Forget")
    assert {each.need for each in commands if each.__name__.startswith(words)} == {"nothing"}


@pytest.mark.thorough
def test_trouble_comes_before_the_refusal_and_ends_with_removals() -> None:
    async def story(nodes: Nodes) -> None:
        for number in range(8):
            await trio.sleep(1.5)
            assert not troubles(nodes["n2"])
            await apply(nodes["n1"], config(number))
        await trio.sleep(1.5)
        assert all("80 % of its share" in troubles(nodes[name])[0] for name in NAMES)
        await apply(nodes["n1"], config(8))
        for number in range(2):
            await apply(nodes["n1"], RemoveConfig("public", "G", f"c{number}"))
        await trio.sleep(4)
        assert not troubles(nodes["n2"])

    play(story)


@pytest.mark.thorough
def test_concurrent_writes_at_all_members_do_not_overshoot() -> None:
    async def story(nodes: Nodes) -> None:
        accepted = []

        async def publish(name: str, number: int) -> None:
            with suppress(MemoryFull):
                accepted.append(await apply(nodes[name], config(number)))

        await apply(nodes["n1"], config(100, 1))
        async with trio.open_nursery() as nursery:
            for number in range(18):
                nursery.start_soon(publish, NAMES[number % 3], number)
        assert len(accepted) == 9
        assert all(stored_bytes(nodes[name]) <= LIMIT for name in NAMES)

    play(story)


@pytest.mark.thorough
def test_smallest_member_decides_also_while_it_is_down(monkeypatch: pytest.MonkeyPatch) -> None:
    set_memory(monkeypatch, 1024 * MIB)

    async def restart(nodes: Nodes, memory_bytes: int, *names: str) -> None:
        set_memory(monkeypatch, memory_bytes)
        for name in names:
            nodes.kill(name)
        await trio.sleep(0.1)
        await nodes.start(*names)
        await trio.sleep(3)

    async def story(nodes: Nodes) -> None:
        await restart(nodes, LIMIT * SMALLEST_SHARE, "n3")
        nodes.kill("n3")
        await restart(nodes, 1024 * MIB, "n1", "n2")
        assert await fill(nodes["n1"]) == 9
        with pytest.raises(MemoryFull, match="member n3:8848"):
            await apply(nodes["n2"], config(100))
        await nodes.start("n3")
        await trio.sleep(3)
        await apply(nodes["n2"], config(100))
        assert {nodes[name]._context.own(MemoryAdmission).limits.room.memory_bytes for name in NAMES} == {1024 * MIB}

    play(story)


@pytest.mark.parametrize(("memory_mib", "stored_mib"), [(80, 8), (100, 10), (128, 16), (200, 40), (256, 51)])
def test_limit_of_a_small_member_leaves_room_for_the_program(memory_mib: int, stored_mib: int) -> None:
    assert Room(memory_mib * MIB).limit_bytes // MIB == stored_mib


@pytest.mark.parametrize(("writes_count", "is_hurried"), [(1, False), (8, True)])
def test_many_writes_bring_the_next_measurement_forward(
    monkeypatch: pytest.MonkeyPatch, writes_count: int, is_hurried: bool
) -> None:
    """Eviction follows a measurement, so a flood of writes would otherwise pile up far above its limit."""
    by_leader = []

    async def compute_slowly(admission: MemoryAdmission, work: Callable[[], object]) -> object:
        await trio.sleep(0.5)
        by_leader.append(admission._replica.is_leader)
        return work()

    async def story(nodes: Nodes) -> None:
        monkeypatch.setattr(MemoryAdmission, "_compute", compute_slowly)
        await apply(nodes["n1"], config(0, 1))
        await trio.sleep(3)
        assert sum(by_leader) == 1
        for number in range(1, 1 + writes_count):
            await apply(nodes["n1"], config(number, 1))
        await trio.sleep(6)
        assert sum(by_leader) == 1 + is_hurried

    monkeypatch.setattr(rules, "CHATTER_BYTES_MAX", 32 * 1024)
    play(story)
