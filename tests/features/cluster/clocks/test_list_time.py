"""Each list is newer than all earlier lists of any member, whatever the clocks do."""

import json
import socket

import pytest
import trio

from nacos_core.features.cluster.clocks.list_time import ListTime
from support.distro_nodes import NAMES, play
from support.skipping_nodes import HOUR_MS, on_machine
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http


async def move_around(nodes, times, seconds):
    """Read a list at one member after the other, as a client that keeps moving."""
    for name in [*NAMES] * seconds:
        await trio.sleep(1 / len(NAMES))
        times.append(nodes[name].naming.list("orders").last_ref_time)
    assert times == sorted(set(times))


@pytest.mark.thorough
@pytest.mark.parametrize("offset_ms", [40_000, -HOUR_MS])
def test_wrong_clock_of_any_member_dates_no_list(offset_ms):
    async def story(nodes):
        times, began = [], trio.current_time()
        for name in NAMES:
            await move_around(nodes, times, 1)
            nodes.machines[name].wall_offset_ms = offset_ms
            await move_around(nodes, times, 3)
            nodes.kill(name)
            await nodes.start(name)
            await move_around(nodes, times, 3)
            nodes.machines[name].wall_offset_ms = 0
        assert times[-1] - times[0] < (trio.current_time() - began + 1) * 1000

    play(story)


@pytest.mark.thorough
def test_lists_stay_in_order_when_the_cluster_corrects_its_time():
    async def story(nodes):
        times = []
        for offset_ms in (HOUR_MS, 0):
            for machine in nodes.machines.values():
                machine.wall_offset_ms = offset_ms
            await move_around(nodes, times, 40)
            assert times[-1] - nodes[NAMES[0]].log_clock() == pytest.approx(HOUR_MS - offset_ms, abs=2000)
        for name in NAMES:
            nodes.kill(name)
        await nodes.start(*NAMES)
        await move_around(nodes, times, 3)

    play(story)


@on_machine
async def test_start_with_an_earlier_clock_continues_the_time(machine, tmp_path):
    times = []
    for machine.offset_ms in (HOUR_MS, 0, 0):
        async with machine.run(tmp_path) as node:
            for _ in range(2):
                await machine.skip(5, 5)
                times.append(node.naming.list("orders").last_ref_time)
    assert times == sorted(set(times))


@on_machine
async def test_jump_of_the_clock_reaches_no_protocol(machine):
    def read_times(node):
        with GrpcConnection(node.grpc_port) as client, socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.bind(("127.0.0.1", 0))
            udp.settimeout(30)
            query = {"serviceName": "a", "clientIP": "127.0.0.1", "udpPort": str(udp.getsockname()[1])}
            agent = {"User-Agent": "Nacos-Java-Client:v1.4.8"}
            lists = [call_http(node.http_port, "GET", phrases.V1_LIST, query, headers=agent).json]
            client.set_up()
            lists.append(client.call("SubscribeServiceRequest", phrases.subscribe("a")).body["serviceInfo"])
            client.call("InstanceRequest", phrases.register("a"))
            lists.append(client.wait_push("NotifySubscriberRequest").body["serviceInfo"])
            lists.append(json.loads(json.loads(udp.recv(65536))["data"]))
        times.extend(each["lastRefTime"] for each in lists)

    times = []
    async with machine.run(None, port=0, threads=2) as node, trio.open_nursery() as nursery:
        began_ms, machine.offset_ms = machine.clock.wall_ms(), HOUR_MS
        nursery.start_soon(trio.to_thread.run_sync, read_times, node)
        await machine.skip_until(lambda: len(times) == 4, 0.001)
    assert times == pytest.approx([began_ms] * 4, abs=HOUR_MS / 2)


def test_time_that_is_ahead_returns_to_that_of_the_cluster():
    ahead = ListTime(40_000, 0)
    assert [ahead.raise_to(now_ms, now_ms).read(now_ms) - now_ms for now_ms in (0, HOUR_MS, 2 * HOUR_MS)] == [
        40_000,
        4000,
        0,
    ]
