"""Pushes of the real core to clients that are quick, slow or silent. The time is simulated."""

from itertools import accumulate

import pytest
import trio

from nacos_core.server.push.metrics import PushCounts
from nacos_core.server.push.reminders import PAUSES_MS, SCAN_SECONDS
from nacos_core.server.push.retries import CONFIG_PUSH_TRIES_MAX, CONFIGS
from support.hub_clients import Client, World, open_world
from support.wire import phrases


def subscriber(world: World) -> Client:
    client = world.connect()
    assert client.call("SubscribeServiceRequest", phrases.subscribe("orders"))["success"]
    return client


def listener(world: World) -> Client:
    client = world.connect()
    assert client.call("ConfigBatchListenRequest", phrases.listen(("a", "")))["success"]
    return client


def list_reminders(acknowledged_at: float) -> list[float]:
    """Return when a listener is notified again of a change at 0 s, if it only acknowledges the change itself.

    The pauses count from the first scan. A reminder is left out while a push is open, and is repeated like any push.
    """
    due = (SCAN_SECONDS + each / 1000 for each in accumulate(PAUSES_MS))
    waits = (CONFIGS.timeout_ms / 1000 + CONFIGS.pause_seconds(tries) for tries in range(1, CONFIG_PUSH_TRIES_MAX))
    times = accumulate(waits, initial=next(each for each in due if each > acknowledged_at))
    return [each for each in times if each <= trio.current_time()]


async def test_new_subscriber_gets_one_push(autojump_clock) -> None:
    async with open_world() as world:
        world.register(1)
        client = subscriber(world)
        await trio.sleep(1)
        client.acknowledge()
        await trio.sleep(100)
        assert (client.times, client.lists) == ([0.1], [[1]])


@pytest.mark.parametrize(("pause_s", "ports_count", "push_s"), [(0.01, 1, 0.01), (0, 1, 0.1), (0.01, 100, 0.1)])
async def test_later_response_carries_a_small_first_push(
    autojump_clock, pause_s: float, ports_count: int, push_s: float
) -> None:
    async with open_world() as world:
        world.register(*range(1, ports_count + 1))
        client = subscriber(world)
        await trio.sleep(pause_s)
        assert client.call("HealthCheckRequest", {})["success"]
        await trio.sleep(1)
        client.acknowledge()
        await trio.sleep(100)
        assert (client.times, list(map(len, client.lists))) == ([push_s], [ports_count])


@pytest.mark.thorough
async def test_small_first_pushes_of_a_crowd_wait_longer_for_a_response(autojump_clock) -> None:
    async with open_world() as world:
        world.register(*range(1, 101), service="large")
        *crowd, reader_of_large = (world.connect() for _ in range(400))
        for client, service in [*((each, "orders") for each in crowd), (reader_of_large, "large")]:
            client.start("SubscribeServiceRequest", phrases.subscribe(service))
            client.exchange()
        world.process()
        await trio.sleep(0.25)
        crowd[0].call("HealthCheckRequest", {})
        await trio.sleep(1)
        assert (reader_of_large.times, crowd[0].times) == ([0.1], [0.25])
        assert all(len(each.times) == 1 and 0.39 <= each.times[0] <= 0.5 for each in crowd[1:])
        await trio.sleep(6)
        assert crowd[0].times == pytest.approx([0.25, 6.25], abs=0.25), "it is repeated like any push"


@pytest.mark.thorough
async def test_change_does_not_wait_with_the_first_pushes_of_a_crowd(autojump_clock) -> None:
    async with open_world() as world:
        crowd = [world.connect() for _ in range(400)]
        for client in crowd:
            client.start("SubscribeServiceRequest", phrases.subscribe("orders"))
            client.exchange()
        world.process()
        await trio.sleep(0.25)
        world.register(1)
        await trio.sleep(3)
        assert all((each.times, each.lists) == ([0.25], [[1]]) for each in crowd)


async def test_carried_first_push_is_repeated(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        await trio.sleep(0.01)
        client.call("HealthCheckRequest", {})
        await trio.sleep(7)
        assert client.times == pytest.approx([0.01, 6.01])


async def test_no_first_push_follows_an_unsubscription_or_while_pushes_are_off(autojump_clock) -> None:
    async with open_world() as world:
        leaving = subscriber(world)
        world.hub.naming.set_pushes_lists(False)
        staying = subscriber(world)
        await trio.sleep(0.01)
        leaving.call("SubscribeServiceRequest", phrases.subscribe("orders", subscribe=False))
        staying.call("HealthCheckRequest", {})
        await trio.sleep(100)
        assert (leaving.lists, staying.lists) == ([], [])


async def test_push_of_a_change_replaces_the_first_push(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        world.register(1)
        client.acknowledge()
        await trio.sleep(100)
        assert client.times == [0.0]


async def test_slow_subscriber_skips_versions_and_delays_nobody(autojump_clock) -> None:
    async with open_world() as world:
        slow, quick = subscriber(world), subscriber(world)
        for port in range(1, 5):
            world.register(port)
            quick.acknowledge()
            await trio.sleep(0.5)
        assert (quick.lists, quick.times, slow.lists) == ([[1], [2], [3], [4]], [0.0, 0.5, 1.0, 1.5], [[1]])
        slow.acknowledge()
        slow.acknowledge()
        await trio.sleep(100)
        assert (slow.lists, slow.times) == ([[1], [4]], [0.0, 2.0])
        assert slow.pushes[-1]["requestId"] == quick.pushes[-1]["requestId"], "the list was encoded once"


async def test_unacknowledged_service_is_repeated_with_the_newest_list(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        world.register(1)
        await trio.sleep(7)
        world.register(2)
        await trio.sleep(9)
        client.acknowledge()
        await trio.sleep(100)
        assert (client.times, client.lists, client.is_closed) == ([0.0, 6.0, 12.0], [[1], [1], [2]], False)


async def test_subscriber_that_reads_nothing_holds_one_list(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        client.reads = False
        for port in range(1, 30):
            world.register(*range(port, port + 200))
            await trio.sleep(1)
        client.reads = True
        client.exchange()
        assert len(client.pushes) == 1
        await trio.sleep(1.5)
        assert [ports[0] for ports in client.lists] == [1, 29]


async def test_waiting_list_is_dropped_after_an_unsubscription(autojump_clock) -> None:
    async with open_world() as world:
        acknowledging, silent = subscriber(world), subscriber(world)
        world.register(1)
        await trio.sleep(1)
        world.register(2)
        for client in (acknowledging, silent):
            client.call("SubscribeServiceRequest", phrases.subscribe("orders", subscribe=False))
        acknowledging.acknowledge()
        await trio.sleep(100)
        assert (acknowledging.lists, silent.lists) == ([[1]], [[1]])


async def test_closed_connection_leaves_nothing_open(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        world.register(*range(1, 200))
        await trio.sleep(1)
        world.register(*range(2, 200))
        assert world.pushes.unacknowledged_services_count == 1
        assert world.hub.connections.output_bytes() > 10_000, "the waiting list"
        world.hub.connections.closed(client.id, world.now_ms())
        assert (world.pushes.unacknowledged_services_count, world.hub.connections.output_bytes()) == (0, 0)


@pytest.mark.thorough
async def test_config_change_is_repeated_until_the_connection_is_closed(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        world.publish(b"1")
        await trio.sleep(10_000)
        waits = [round(later - earlier, 3) for earlier, later in zip(client.times, client.times[1:], strict=False)]
        assert waits == [3.0 + 2.0 * tries for tries in range(1, CONFIG_PUSH_TRIES_MAX)]
        assert client.is_closed


async def test_config_change_does_not_wait_for_an_acknowledgement(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        world.publish(b"1")
        world.publish(b"2")
        client.acknowledge()
        await trio.sleep(100)
        assert client.times == [0.0, 0.0, *list_reminders(acknowledged_at=0)]


async def test_held_listener_hears_of_changes_when_its_hold_ends(autojump_clock) -> None:
    async with open_world() as world:
        early, late = listener(world), listener(world)
        world.pushes.hold_config_pushes(early.id, 2)
        await trio.sleep(1)
        world.pushes.hold_config_pushes(late.id, 2)
        await trio.sleep(1.5)  # the first hold has ended while no push was open
        world.publish(b"1")
        world.publish(b"2")
        await trio.sleep(2)
        assert (early.times, late.times) == ([2.5, 2.5], [3.0])


async def test_hold_is_not_extended_and_spares_services(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        client.call("SubscribeServiceRequest", phrases.subscribe("orders"))
        for _ in range(3):
            world.pushes.hold_config_pushes(client.id, 2)
            world.publish(b"1")
            await trio.sleep(0.9)
        assert [(push["at"], push["module"]) for push in client.pushes] == [(0.1, "naming"), (2.0, "config")]


async def test_hold_delays_a_repeated_config_push(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        world.publish(b"1")
        await trio.sleep(4)
        world.pushes.hold_config_pushes(client.id, 2)
        await trio.sleep(3)
        assert client.times == [0.0, 6.0]


async def test_new_config_change_starts_with_the_shortest_pause(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        world.publish(b"1")
        await trio.sleep(100)
        world.publish(b"2")
        await trio.sleep(6)
        assert client.times[-2:] == [100.0, 105.0]


async def test_refused_push_is_repeated_after_the_pause_and_counted(autojump_clock) -> None:
    async with open_world() as world:
        client = listener(world)
        world.publish(b"1")
        await trio.sleep(0.5)
        client.acknowledge(500)
        await trio.sleep(2.75)
        client.acknowledge()
        await trio.sleep(0.25)  # before the first reminder
        assert client.times == [0.0, 2.5]
        metrics = world.pushes.config_metrics
        assert metrics.lately == PushCounts(1, 1, waited_seconds=0.75, waited_seconds_max=0.75)
        metrics.count_anew()
        assert (world.pushes.config_metrics.lately.count, metrics.ever.count) == (0, 2)
        assert world.pushes.service_metrics.ever.count == 0
        await trio.sleep(100)
        assert client.times == [0.0, 2.5, *list_reminders(acknowledged_at=3.25)]


async def test_late_acknowledgement_releases_the_newest_list(autojump_clock) -> None:
    async with open_world() as world:
        client = subscriber(world)
        world.register(1)
        await trio.sleep(5.5)
        world.register(2)
        client.acknowledge()
        client.acknowledge()
        await trio.sleep(100)
        assert (client.times, client.lists) == ([0.0, 5.5], [[1], [2]])


@pytest.mark.thorough
async def test_lists_for_many_cluster_filters_wait_for_the_budget(autojump_clock) -> None:
    async with open_world(output=600_000) as world:
        clients = [world.connect() for _ in range(20)]
        for number, client in enumerate(clients):
            client.call("SubscribeServiceRequest", phrases.subscribe("orders", clusters=f"DEFAULT,c{number}"))
        world.register(*range(1, 201))
        assert 0 < sum(len(client.pushes) for client in clients) < 10
        await trio.sleep(30)
        assert [client.lists[0] for client in clients] == [list(range(1, 201))] * 20
        assert world.excesses() == {}


async def test_list_that_waits_for_the_budget_survives_an_acknowledgement(autojump_clock) -> None:
    async with open_world(output=600_000) as world:
        client, large = world.connect(), world.connect()
        client.call("SubscribeServiceRequest", phrases.subscribe("orders", clusters="DEFAULT"))
        world.register(1)
        world.publish(bytes(65_000))  # six bytes of JSON for each
        large.reads = False
        large.call("ConfigQueryRequest", phrases.config("a"))
        world.register(2)
        await trio.sleep(1)
        client.acknowledge()
        assert client.lists == [[1]]
        large.reads = True
        world.flush()
        await trio.sleep(10)
        assert client.lists[:2] == [[1], [2]]
