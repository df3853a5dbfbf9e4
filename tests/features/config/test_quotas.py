"""Quotas of configurations: commands of the log, and settings."""

import logging
from dataclasses import replace
from typing import Any

import msgspec
import pytest
import trio
import trio.testing

from nacos_core import _core, limits
from nacos_core.errors import CommandRefused, NotReady, OverQuota, QuotaLevel
from nacos_core.features.config import copies
from nacos_core.features.config.commands import DescribeConfig, PublishConfig, RemoveConfig, RollbackConfig
from nacos_core.features.config.copies import Policy
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray
from nacos_core.features.config.quota_commands import SetConfigQuota, SetQuotaDefaults
from nacos_core.features.config.quotas import Quota, QuotaDefaults, Quotas
from nacos_core.features.config.tasks.quotas import QUOTA_CHECK_SECONDS, QuotaSettings
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, Outcome, read_outcome
from nacos_core.settings import Settings
from support.pieces import ImmediateRunner

ENFORCED = SetQuotaDefaults(True, 6, 3, 10)


class World:
    """A state machine with small quotas, and its hub."""

    def __init__(self, *first: Command) -> None:
        self.hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.machine = make_state_machine(self.hub, lambda: 1000)
        self.apply(*first)

    def apply(self, *run: Command) -> list[Outcome]:
        raw = self.machine.apply([(1, 1000, msgspec.Raw(commands.encode(command))) for command in run])
        return [read_outcome(outcome) for outcome in raw]

    def publish(self, data_id: str, content: str = "x", namespace: str = "a", **more: Any) -> Outcome:
        return self.apply(PublishConfig(namespace, "G", data_id, content.encode(), "text", **more))[0]


@pytest.fixture
def world() -> World:
    return World(ENFORCED)


def test_batch_over_a_quota_applies_only_the_first_commands(world: World) -> None:
    names = ("1", "2", "1", "3", "4", "2", "5")
    outcomes = world.apply(*(PublishConfig("a", "G", name, b"x", "text") for name in names))
    assert [isinstance(outcome, OverQuota) for outcome in outcomes] == [False, False, False, False, True, False, True]
    assert isinstance(outcomes[4], OverQuota)
    assert outcomes[4].level is QuotaLevel.NAMESPACE
    assert str(outcomes[4]) == "namespace 'a' has 3 configurations, and its quota is 3"
    assert world.machine.take_changed_configs() == [("a", "G", name) for name in ("1", "2", "3")]
    assert isinstance(world.apply(RemoveConfig("a", "G", "1"))[0], bool)
    assert isinstance(world.publish("4"), str), "a removed configuration frees its place"


def test_every_level_of_quotas_is_enforced(world: World) -> None:
    world.apply(SetConfigQuota("a", "G", 1, None))
    world.publish("1")
    levels = [(outcome := world.publish("2")), (outcome := world.publish("1", "x" * 11))]
    assert [outcome.level for outcome in levels if isinstance(outcome, OverQuota)] == [
        QuotaLevel.GROUP,
        QuotaLevel.SIZE,
    ]
    release = PublishGray("a", "G", "2", "beta", 1, "beta", "10.0.0.1", b"x", "")
    promoted = world.apply(release, PromoteGray("a", "G", "2", "beta"))
    assert isinstance(promoted[0], str), "gray releases are not counted"
    assert isinstance(promoted[1], OverQuota)
    large = world.apply(msgspec.structs.replace(release, content=b"x" * 11))
    assert isinstance(large[0], OverQuota)
    world.apply(RemoveConfig("a", "G", "1"))
    world.publish("3")
    assert isinstance(world.apply(RollbackConfig("a", "G", "1", 1))[0], bool), (
        "the rollback removes it, so nothing is added"
    )
    event_ids = [event.id for event in world.hub.configs.history("a", "G", "1", 0, 10)[1] if event.operation == "D"]
    outcome = world.apply(RollbackConfig("a", "G", "1", event_ids[0]))[0]
    assert isinstance(outcome, OverQuota)
    assert outcome.level is QuotaLevel.GROUP
    world.apply(SetQuotaDefaults(True, 1, 3, 10))
    outcome = world.publish("1", namespace="b")
    assert isinstance(outcome, OverQuota)
    assert (outcome.level, str(outcome)) == (QuotaLevel.CLUSTER, "the cluster has 1 configurations, and its quota is 1")


def test_own_quota_is_kept_until_it_is_set_to_zero(world: World) -> None:
    assert world.hub.configs.quota("a") == (0, 3, 10)
    world.apply(SetConfigQuota("a", "", 5, None), SetConfigQuota("a", "", None, 20), SetConfigQuota("a", "H", 1, None))
    assert world.hub.configs.quota("a") == (0, 5, 20)
    assert world.hub.configs.quota("a", "H") == (0, 1, 20)
    assert world.hub.configs.quota("b") == (0, 3, 10)
    assert list(world.machine[Quotas]) == [Quota("a", "", 5, 20), Quota("a", "H", 1)]
    world.apply(SetConfigQuota("a", "", 0, None))
    assert world.hub.configs.quota("a") == (0, 3, 20)
    world.apply(SetConfigQuota("a", "", None, 0), SetConfigQuota("a", "H", 0, None))
    assert list(world.machine[Quotas]) == []
    assert world.hub.configs.quota("a", "H") == (0, 3, 10)


def test_number_of_own_quotas_is_limited(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.config.quotas.QUOTAS_COUNT_MAX", 2)
    outcomes = world.apply(*(SetConfigQuota(name, "", 5, None) for name in ("a", "b", "c", "a")))
    assert [type(outcome) for outcome in outcomes] == [type(None), type(None), CommandRefused, type(None)]
    assert str(outcomes[2]) == "too many quotas: 2 namespaces and groups have their own; remove one first"
    assert world.hub.configs.quota("c") == (0, 3, 10)


def test_snapshot_contains_quotas(world: World) -> None:
    world.apply(SetConfigQuota("a", "G", 1, 7))
    world.publish("1")
    frozen = world.machine.freeze()
    world.apply(SetConfigQuota("a", "G", 0, 0), SetQuotaDefaults(False, 60, 30, 100))
    other = World(SetConfigQuota("b", "", 1, None))
    other.machine.restore(frozen.encode())
    assert (other.machine[Quotas].defaults, list(other.machine[Quotas])) == (
        QuotaDefaults(True, 6, 3, 10),
        [Quota("a", "G", 1, 7)],
    )
    assert isinstance(other.publish("2"), OverQuota)
    assert (other.hub.configs.quota("a", "G"), other.hub.configs.quota("b")) == ((1, 1, 7), (0, 3, 10))


def test_snapshot_without_quotas_enforces_none() -> None:
    before = World()
    raw: list[Any] = msgspec.msgpack.decode(before.machine.freeze().encode())
    world = World(ENFORCED)
    world.machine.restore(msgspec.msgpack.encode(raw[:-2]))
    assert world.machine[Quotas].defaults == QuotaDefaults()
    assert not world.machine[Quotas].defaults.is_enforced
    assert world.hub.configs.quota("a") == (0, limits.QUOTA_NAMESPACE_COUNT, limits.QUOTA_CONTENT_BYTES)


def test_new_description_notifies_no_listener(world: World) -> None:
    world.publish("1")
    world.machine.take_changed_configs()
    assert world.apply(DescribeConfig("a", "G", "1", "what for", None, "ann")) == [True]
    assert world.apply(DescribeConfig("a", "G", "2", "what for", None)) == [False]
    view = world.hub.configs.get("a", "G", "1")
    assert view is not None
    assert (view.content, view.description, view.source_user) == (b"x", "what for", "ann")
    assert world.machine.take_changed_configs() == []


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        (Policy.ABORT, (1, ["there"], ["2", "3", "4", "5"])),
        (Policy.SKIP, (2, ["3", "4", "5"], ["there"])),
        (Policy.OVERWRITE, (3, ["3", "4", "5"], [])),
    ],
)
async def test_bulk_write_reports_configurations_over_a_quota(
    world: World,
    policy: Policy,
    expected: tuple[int, list[str], list[str]],
) -> None:
    world.publish("there")
    run = [PublishConfig("a", "G", name, b"y", "text") for name in ("1", "there", "2", "3", "4", "5")]
    copied = await copies.write(run, policy, ImmediateRunner(world.apply))
    failed = [item.data_id for item in copied.fail_data]
    assert (copied.succ_count, failed, [item.data_id for item in copied.skip_data]) == expected
    assert copied.skip_count == len(copied.skip_data)
    assert run == [], "written commands are removed from the list"
    if policy is not Policy.ABORT:
        assert copied.fail_data[0].message == "namespace 'a' has 3 configurations, and its quota is 3"


class Raft:
    """Raft state, and a log that applies commands at once."""

    def __init__(self, world: World, *, is_alone: bool) -> None:
        self.world = world
        self.is_alone = is_alone
        self.is_leader = is_alone
        self.machine = self
        self.applied: list[Command] = []
        self.is_lost = False

    async def apply(self, command: Command) -> Outcome:
        if self.is_lost:
            raise NotReady("no leader")
        self.applied.append(command)
        return self.world.apply(command)[0]


SETTINGS = Settings(config_quota=True, config_quota_cluster=6, config_quota_namespace=3, config_quota_bytes=10)


def settings_of(raft: Raft, settings: Settings = SETTINGS) -> QuotaSettings:
    return QuotaSettings(settings, raft.world.machine[Quotas], raft, raft)  # type: ignore[arg-type]


async def test_single_node_applies_its_settings_before_it_is_ready(
    nursery: trio.Nursery, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    raft = Raft(World(), is_alone=True)
    await settings_of(raft).start(nursery)
    assert raft.applied == [ENFORCED]
    assert "is_enforced=True" in caplog.text
    raft = Raft(raft.world, is_alone=True)
    await settings_of(raft).start(nursery)
    assert raft.applied == [], "they are already stored"
    await settings_of(raft, replace(SETTINGS, config_quota=False)).start(nursery)
    assert raft.applied == [SetQuotaDefaults(False, 6, 3, 10)]


async def test_leader_applies_its_settings_in_a_cluster(
    nursery: trio.Nursery, autojump_clock: trio.testing.MockClock
) -> None:
    raft = Raft(World(), is_alone=False)
    await settings_of(raft).start(nursery)
    await trio.sleep(60)
    assert raft.applied == []
    raft.is_leader = raft.is_lost = True
    await trio.sleep(60)
    raft.is_lost = False
    await trio.sleep(2 * QUOTA_CHECK_SECONDS)
    assert raft.applied == [ENFORCED]
