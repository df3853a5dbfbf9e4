"""A new era holds schedules and rollouts, and gives out no id of the former primary."""

from typing import TYPE_CHECKING, Any

import pytest
import trio

from features.backup.test_restored_copy import OPTIONS, RESUME, post
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.commands.authoring import SaveRequest
from nacos_core.features.changes.review.commands.decisions import ApproveRequest
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.cluster.sites.held_work import list_open_work
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.replication.commands import encode
from nacos_core.replication.era_ids import ERA_IDS, skip_to_era
from support.skipping_nodes import HOUR_MS, Machine, kinds, on_machine, schedule
from support.webhook_receiver import Receiver
from support.wire.client import call_http

if TYPE_CHECKING:
    from nacos_core.node import Node

GROUP = {"groupName": "DEFAULT_GROUP"}


async def send(node: Node, method: str, path: str) -> Any:
    return await trio.to_thread.run_sync(call_http, node.http_port, method, f"/nacos/v3/admin/{path}")


def begin_era(node: Node, era: int) -> None:
    """Begin an era, and go on from its snapshot as the other members do."""
    state = node.state_machine
    state.begin_era(era)
    frozen = state.freeze()
    state.restore(frozen.encode())
    assert state.freeze().digests() == frozen.digests()


async def schedule_alone(node: Node, data_id: str, at_ms: int) -> None:
    query = f"dataId={data_id}&groupName=DEFAULT_GROUP&content=new&review=scheduled&reviewAt={at_ms}&changeMessage=x"
    await send(node, "POST", f"cs/config?{query}")
    assert next(iter(node.state_machine[Reviews])).is_unreviewed


@pytest.mark.parametrize("last_id", [0, 17, ERA_IDS - 1, 3 * ERA_IDS + 17])
def test_sites_that_are_both_forced_share_no_ids(last_id: int) -> None:
    starts, lasts = [last_id], [last_id, last_id]
    for era in range(1, 30):
        lasts[era % 2] = skip_to_era(lasts[era % 2] + 5, era)
        assert all(abs(lasts[era % 2] - each) > ERA_IDS // 2 for each in starts)
        starts.append(lasts[era % 2])
    assert min(starts) == last_id


def test_ids_stay_readable_for_javascript_with_a_restore_before_each_promotion() -> None:
    last_id = 0
    for _ in range(89_000):
        last_id = skip_to_era(last_id + 1000, 1)
    assert last_id < 2**53


@on_machine
async def test_schedules_wait_until_they_are_resumed_and_new_ones_do_not(machine: Machine) -> None:
    async with machine.run(None, **OPTIONS) as node:
        soon_ms = machine.clock.wall_ms() + 60_000
        await schedule(node, "approved", soon_ms)
        await schedule_alone(node, "alone", soon_ms)
        await schedule(node, "later", soon_ms + HOUR_MS)
        begin_era(node, 1)
        begin_era(node, 2)
        await schedule(node, "new", soon_ms + 1000)
        await machine.skip_until(lambda: node.config.get("new"), 10)
        assert (kinds(node), node.config.get("approved"), node.config.get("alone")) == (["work_held"], None, None)
        await post(node, RESUME)
        await machine.skip_until(lambda: node.config.get("alone") and not kinds(node))
        assert [(each.id, each.stage, each.reviewer) for each in node.state_machine[Reviews]] == [
            (2 * ERA_IDS + 1, "applied", "bob"),
            (3, "scheduled", "bob"),
            (2, "applied", ""),
            (1, "applied", "bob"),
        ]


@on_machine
async def test_resume_names_a_schedule_whose_base_has_changed_and_releases_the_rest(machine: Machine) -> None:
    async with machine.run(None, **OPTIONS) as node:
        for name in ("fixed", "other"):
            await schedule_alone(node, name, machine.clock.wall_ms() + HOUR_MS)
        begin_era(node, 1)
        await node.config.publish("fixed", "during the outage")
        answer = await send(node, "POST", RESUME)
        assert (answer.status, "change-1 stays held: its base has changed" in answer.text) == (409, True)
        assert [each.stage for each in node.state_machine[Reviews]] == ["scheduled", "open"]
        await post(node, "review/request/withdraw", id="1")
        await machine.skip_until(lambda: not kinds(node))


@on_machine
async def test_open_request_is_no_trouble_but_must_be_read_again(machine: Machine) -> None:
    async with machine.run(None, **OPTIONS) as node:
        change = encode(PublishConfig("public", "DEFAULT_GROUP", "app", b"new", "text"))
        await node._proposer.apply(SaveRequest(0, "ann", "why", None, False, [change]))
        assert list_open_work(node.state_machine) == ["change-1: open request of public/DEFAULT_GROUP/app"]
        begin_era(node, 1)
        await machine.skip(2)
        assert not kinds(node)
        await post(node, RESUME)
        assert "forced promotion" in (await send(node, "GET", "change?id=change-1")).json["data"]["change"]["reason"]
        with pytest.raises(CommandRefused, match="read it again"):
            await node._proposer.apply(ApproveRequest(1, "bob", 1, ""))
        assert await node._proposer.apply(ApproveRequest(1, "bob", ERA_IDS, "")) == "applied"


@on_machine
async def test_resume_releases_only_the_rollouts_that_the_era_has_paused(machine: Machine) -> None:
    async with machine.run(None, **OPTIONS) as node:
        for name in ("running", "paused"):
            await post(node, "cs/rollout", dataId=name, content="new", **GROUP)
        await post(node, "cs/rollout/pause", dataId="paused", **GROUP)
        begin_era(node, 1)
        await machine.skip_until(lambda: kinds(node) == ["work_held"])
        assert (await send(node, "GET", "change?id=rollout-1")).json["data"]["change"]["state"] == "paused"
        await post(node, "cs/rollout", dataId="new", content="new", **GROUP)
        await post(node, RESUME)
        found = [(each.id, each.phase, each.is_cleared) for each in node.state_machine[Rollouts]]
        assert found == [(ERA_IDS + 1, "running", False), (2, "paused", False), (1, "running", False)]


@on_machine
async def test_webhooks_and_pages_cross_the_skipped_ids(machine: Machine) -> None:
    with Receiver() as receiver:
        async with machine.run(None, **OPTIONS) as node:
            await post(node, "core/webhook", name="ops", url=receiver.url, events="config")
            await schedule(node, "sale", machine.clock.wall_ms() + HOUR_MS)
            for eras in ((), (1,), (2, 3)):
                for era in eras:
                    begin_era(node, era)
                await node.config.publish("app", str(eras))
            assert (await send(node, "GET", "core/webhook/list")).json["data"][0]["waitingCount"] == 3
            webhooks = node.state_machine[Webhooks]
            await machine.skip_until(lambda: webhooks.progress["ops"].change_id == 3 * ERA_IDS + 1)
            assert (len(receiver.accepted("config.changed")), webhooks.progress["ops"].dropped_count) == (3, 0)
            ids, cursor = [], ""
            while cursor is not None:
                page = (await send(node, "GET", f"change/list?pageSize=1&cursor={cursor}")).json["data"]
                ids, cursor = ids + [each["changeId"] for each in page["changes"]], page["next"]
            assert ids == ["change-1", "change-3000000001", "change-1000000001", "change-2"]
            await post(node, "change/undo", id="change-3000000001")
            assert node.config.get("app").content == b"(1,)"
