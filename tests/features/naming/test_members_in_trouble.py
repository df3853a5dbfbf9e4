"""Drains, rollouts and the states of services in a simulated cluster whose members fail or have wrong clocks."""

import json

import pytest
import trio

from nacos_core.client.grpc_engine import GrpcEngine
from nacos_core.client.grpc_messages import Message
from nacos_core.features.cluster.clocks.tasks import Timekeeper
from support.distro_nodes import NAMES
from support.rollout_fleet import story

pytestmark = pytest.mark.thorough
ADDRESS = {"ip": "10.1.0.0", "port": 80}


async def provide(fleet, ips, on=NAMES):
    applications = await fleet.add(len(ips), polls=False, on=on)
    for each, ip in zip(applications, ips, strict=True):
        each.instance_ip = ip
        each.restart()
    await trio.sleep(1)
    return applications


async def subscribe(fleet, member, times):
    """Acknowledge each list, and note its time."""
    async with fleet.connect(member, "10.2.0.1", grpc=True) as stream:
        engine = GrpcEngine("node:9848")
        engine.send(pushes := engine.open_stream(), "ConnectionSetupRequest", {}, b"{}")
        engine.call("SubscribeServiceRequest", {}, b'{"serviceName": "orders", "subscribe": true}')
        while True:
            await stream.send_all(engine.take_output())
            for each in engine.feed(bytes(await stream.receive_some())):
                if isinstance(each, Message) and each.call == pushes:
                    body = json.loads(each.body)
                    times += [body["serviceInfo"]["lastRefTime"]] if "serviceInfo" in body else []
                    answer = json.dumps({"requestId": body["requestId"], "resultCode": 200})
                    engine.send(pushes, "NotifySubscriberResponse", {}, answer.encode())


async def list_states(fleet):
    return [(each["state"], each["lostCount"]) for each in (await fleet.do("GET", "ns/attention"))["services"]]


@story
async def test_member_that_is_long_down_blocks_no_drain_and_no_rollout(fleet):
    await provide(fleet, ["10.1.0.0", "10.1.0.1", "10.1.0.2"], on=NAMES[:2])
    fleet.nodes.kill(NAMES[2])
    await trio.sleep(12)
    assert (
        "does not answer"
        in (await fleet.ask("POST", "ns/instance/drain", **ADDRESS, timeoutSeconds=1))["data"]["detail"]
    )
    await trio.sleep(18)
    warnings = (await fleet.do("POST", "ns/instance/drain", **ADDRESS))["warnings"]
    assert ("is down" in warnings[0], "`sync`" in warnings[1]) == (True, True)
    await fleet.start("new", steps=50)
    assert (await fleet.until())["reason"] == "all steps have passed"


@story
async def test_fast_clock_of_a_member_delays_no_drain(fleet):
    await provide(fleet, ["10.1.0.0", "10.1.0.1"], on=NAMES[:2])
    fleet.nodes.machines[NAMES[2]].wall_offset_ms = 8000
    await trio.sleep(3)
    brought_ms, times = fleet.nodes[NAMES[2]].naming.list("orders").last_ref_time, []
    fleet.nursery.start_soon(subscribe, fleet, NAMES[0], times)
    await trio.sleep(1)
    await fleet.do("POST", "ns/instance/drain", **ADDRESS, timeoutSeconds=1)
    assert times[-1] > brought_ms


@story
async def test_list_is_pushed_again_when_another_member_has_a_later_time(fleet):
    await provide(fleet, ["10.1.0.0"])
    fleet.nursery.start_soon(subscribe, fleet, NAMES[0], times := [])
    await trio.sleep(5)
    brought_ms = fleet.nodes[NAMES[2]]._context.own(Timekeeper)._date_lists(times[0] + 60_000)
    await trio.sleep(20)
    assert [each > brought_ms for each in times] == [False, True]


@story
async def test_workers_at_all_members_leave_once(fleet):
    workers = await provide(fleet, ["10.1.0.0"] * 3)
    for each in workers * 2:
        each.restart()
        await trio.sleep(1)
    await trio.sleep(3)
    assert await list_states(fleet) == []
    for each in workers:
        each.stop()
    await trio.sleep(3)
    events = (await fleet.do("GET", "ns/history", serviceName="orders"))["events"]
    assert (sum(each["kind"] == "left" for each in events), await list_states(fleet)) == (1, [("down", 1)])


@story
async def test_loss_outlasts_the_member_that_has_seen_it(fleet):
    await provide(fleet, ["10.1.0.0"], on=NAMES[:1])
    for each in await provide(fleet, ["10.1.0.1", "10.1.0.2", "10.1.0.3"], on=NAMES[2:]):
        each.stop()
    await trio.sleep(12)
    fleet.nodes.kill(NAMES[2])
    await trio.sleep(12)
    assert await list_states(fleet) == [("degraded", 3)]
    await provide(fleet, ["10.1.0.4", "10.1.0.5"], on=NAMES[:1])
    assert await list_states(fleet) == []
