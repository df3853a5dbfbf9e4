"""The balancer that all libraries share: its choice, its retries and its bans."""

import random
from collections import Counter
from collections.abc import Callable
from typing import Any

import httpx
import pytest

import nacos_core
from nacos_core import Instance, SettingsError
from nacos_core.client.choice import Pool
from nacos_core.integrations.balancing import Balancer, Failure, NoInstance, selecting
from nacos_core.integrations.httpx import ServiceTransport
from support.client_runs import run
from support.work import within_steps

NEW = {"version": "2"}


def register(client: nacos_core.BlockingClient, *weights: float) -> None:
    """Register instances at the ports from 1 on. The last one has the new version."""
    instances = [
        Instance(ip="10.0.0.1", port=port, weight=weight, metadata=NEW if port == len(weights) else {})
        for port, weight in enumerate(weights, 1)
    ]
    client.naming.register_batch("shop", instances)


def count_ports(balancer: Balancer, count: int = 2000) -> Counter[int]:
    return Counter(balancer.start("shop").address[1] for _ in range(count))


def send(balancer: Balancer, fail: Callable[[int], Failure | None], **options: Any) -> None:
    call = balancer.start("shop", **options)
    while (failure := fail(call.address[1])) is not None:
        if not call.retry_after(failure):
            return
    call.succeed()


@pytest.mark.parametrize("weights", [[1], [3, 3, 3, 1], [0.01, 10_000, 5000], [0.1] * 7, [5, 0, 1, 2, 9, 0.5]])
def test_choices_follow_the_weights(weights: list[float]) -> None:
    pool, rng = Pool(Instance(ip="a", port=port, weight=it) for port, it in enumerate(weights)), random.Random(1)
    counts = Counter(pool.choose(rng).port for _ in range(20_000))
    shares = [counts[port] / 20_000 for port in range(len(weights))]
    assert shares == pytest.approx([each / sum(weights) for each in weights], abs=0.01)


def test_choice_takes_constant_time(node: Any) -> None:
    def finish(choice: Any) -> Any:
        with pytest.raises(StopIteration) as ended:  # it waits for nothing
            within_steps(400, choice.send, None)
        return ended.value.value

    async def work() -> None:
        async with nacos_core.open_client(node.url) as client:
            many = [Instance(ip="10.0.0.1", port=it, metadata={"half": str(it % 2)}) for it in range(1, 1001)]
            await client.naming.register_batch("shop", many)
            balancer = Balancer(client, prefer_cluster="DEFAULT", metadata={"half": "1"})
            (await balancer.start_async("shop")).retry_after(Failure.NOT_SENT)
            await client.naming.select_one("shop", metadata={"half": "1"})
            assert finish(balancer.start_async("shop")).instance.port % 2 == 1
            assert finish(client.naming.select_one("shop", metadata={"half": "1"})).port % 2 == 1

    run("asyncio", work)


def test_metadata_limits_the_choice(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, 100, 1)
    assert count_ports(Balancer(nacos_client, metadata=NEW)).keys() == {2}
    assert nacos_client.naming.select_one("shop", metadata=NEW).port == 2
    assert nacos_client.naming.select_one("shop", metadata={"version": "3"}) is None
    balancer = Balancer(nacos_client)
    with selecting("shop", NEW), selecting("other", {"a": "b"}):
        assert count_ports(balancer).keys() == {2}
    assert count_ports(balancer)[1] > 1900
    with selecting("shop", {"version": "3"}), pytest.raises(NoInstance, match=r"metadata {'version': '3'}"):
        balancer.start("shop")
    with pytest.raises(SettingsError, match="str to str"):
        Balancer(nacos_client, metadata={"version": 2})


@pytest.mark.parametrize("failure", [Failure.UNAVAILABLE, Failure.BROKEN, Failure.SLOW])
@pytest.mark.parametrize("is_repeatable", [False, True])
def test_failing_route_does_not_move_the_traffic(nacos_client: Any, failure: Failure, is_repeatable: bool) -> None:
    register(nacos_client, 30, 3, 3, 4)
    balancer = Balancer(nacos_client)
    for _ in range(200):
        send(balancer, lambda _: failure, route="report", is_repeatable=is_repeatable)
    counts = count_ports(balancer)
    assert len(counts) == 4
    assert 120 < counts[4] < 280


def test_paths_with_ids_are_one_route(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, 1, 1, 1)
    mock = httpx.MockTransport(lambda it: httpx.Response(503 if it.method == "POST" else 200, json=it.url.port))
    with httpx.Client(transport=ServiceTransport(nacos_client, transport=mock)) as http:
        for number in range(60):
            http.post(f"http://shop/orders/{number}/report")
        assert {http.get("http://shop/").json() for _ in range(100)} == {1, 2, 3}


def test_success_ends_a_row_of_failures(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, 1, 1)
    balancer = Balancer(nacos_client)
    for failures, ports in [([Failure.SLOW] * 4 + [None] + [Failure.SLOW] * 4, {1, 2}), ([Failure.SLOW], {1})]:
        with selecting("shop", NEW):
            for failure in failures:
                send(balancer, lambda _, failure=failure: failure)
        assert count_ports(balancer).keys() == ports


@pytest.mark.parametrize(("failure", "left_count"), [(Failure.UNAVAILABLE, 18), (Failure.NOT_SENT, 15)])
def test_only_unreachable_instances_exceed_the_share(nacos_client: Any, failure: Failure, left_count: int) -> None:
    register(nacos_client, *[1] * 20)
    balancer = Balancer(nacos_client)
    for _ in range(2000):
        send(balancer, lambda port: failure if port <= 5 else None)
    assert len(count_ports(balancer)) == left_count


def test_client_counts_the_retries_and_bans_of_all_its_balancers(nacos_client: nacos_core.BlockingClient) -> None:
    register(nacos_client, 1, 1)
    first, second = Balancer(nacos_client), Balancer(nacos_client)
    send(first, lambda port: None)
    assert nacos_client.counters == (0, 0, 0)
    for balancer in (first, first, second):  # the second call finds both instances banned already
        send(balancer, lambda port: Failure.NOT_SENT)
    assert nacos_client.counters._asdict() == {"reconnections": 0, "retries": 3, "bans": 4}
