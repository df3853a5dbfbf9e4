"""Discovery in two sites of complete nodes in simulated time: cut and slow links, restarts, and nearest first."""

import json
from collections.abc import Awaitable, Callable
from typing import Any

import pytest
import trio

from nacos_core import limits
from nacos_core.consensus.distro.timing import DISTRO_SITE_SECONDS
from nacos_core.features.naming.tasks.metadata import METADATA_KEPT_MS
from simulation.nodes.http import Method, send_request
from support.distro_nodes import NAMES, Nodes, play

A, B = NAMES, ("s1", "s2", "s3")
LOST_SECONDS = DISTRO_SITE_SECONDS + 1.5
SITE_GRACE_SECONDS = 70
ADDRESSES = [f"10.0.2.{number}" for number in range(1, 10)]
"""Enough for every member to be responsible for some."""
INSTANCE, NEAREST = "/nacos/v1/ns/instance", "/nacos/v3/admin/ns/nearest"


def play_sites(story: Callable[[Nodes], Awaitable[None]]) -> None:
    """Run a story. "orders" has the instance 10.0.0.1 in site a and 10.0.0.2 in b; "stock" has only 10.0.0.3 in b."""

    async def prepare(nodes: Nodes) -> None:
        await nodes.add_standby(*B)
        await nodes["n1"].naming.register("orders", "10.0.0.1", 80)
        await nodes["s1"].naming.register("orders", "10.0.0.2", 80)
        await nodes["s1"].naming.register("stock", "10.0.0.3", 80)
        await trio.sleep(4)
        await story(nodes)

    play(prepare, {"site": "a", "distro_site_grace_ms": SITE_GRACE_SECONDS * 1000})


def cut(nodes: Nodes) -> None:
    for one in A:
        for other in B:
            nodes.separate(one, other)


def lists(nodes: Nodes, names: tuple[str, ...], service: str = "orders") -> set[str]:
    """Return the different lists of these members, each as the last numbers of its addresses."""
    return {" ".join(ip.rpartition(".")[2] for ip in nodes.listed(name, service)) for name in names}


async def call(nodes: Nodes, name: str, method: Method, path: str, status: int = 200, **fields: str) -> Any:
    process = nodes.machines[name].process
    assert process is not None
    response = await send_request(process, method, path, fields)
    assert response is not None
    assert response.status == status, response
    return json.loads(response.body)["data"] if "/v3/" in path else response.body


async def sites_of(nodes: Nodes, name: str, service: str) -> dict[str, str]:
    listed = await call(nodes, name, "GET", "/nacos/v3/admin/ns/instance/list", serviceName=service)
    return {each["ip"]: each["site"] + "?" * each.get("unreachable", False) for each in listed}


async def register_addresses(nodes: Nodes, name: str) -> None:
    for ip in ADDRESSES:
        await call(nodes, name, "POST", INSTANCE, serviceName="web", ip=ip, port="80")


async def record_pushes(
    nodes: Nodes, name: str, task_status: trio.TaskStatus[list[str]] = trio.TASK_STATUS_IGNORED
) -> None:
    pushes: list[str] = []
    async with nodes[name].naming.subscribe("orders") as states:
        async for state in states:
            listed = " ".join(sorted(host.ip.rpartition(".")[2] for host in state.hosts))
            if not pushes:
                task_status.started(pushes)
            if pushes[-1:] != [listed]:  # a change of an instance that is not listed repeats the list
                pushes.append(listed)


@pytest.mark.thorough
def test_nearest_first_follows_the_minimum_and_the_instances() -> None:
    async def story(nodes: Nodes) -> None:
        async with trio.open_nursery() as nursery:
            pushes = await nursery.start(record_pushes, nodes, "s2")
            await call(nodes, "s3", "PUT", NEAREST, minimum="1")
            await trio.sleep(1)
            assert (lists(nodes, A), lists(nodes, B), lists(nodes, A, "stock")) == ({"1"}, {"2"}, {"3"})
            assert await sites_of(nodes, "n2", "orders") == {"10.0.0.1": "a", "10.0.0.2": "b"}
            await call(nodes, "n1", "PUT", NEAREST, serviceName="orders", minimum="2")
            await trio.sleep(1)
            await nodes["s3"].naming.register("orders", "10.0.0.4", 80)
            await trio.sleep(1)
            assert pushes == ["1 2", "2", "1 2", "2 4"]
            nursery.cancel_scope.cancel()
        nodes.kill("s2")
        await nodes.start("s2")
        assert (lists(nodes, A), lists(nodes, B)) == ({"1 2 4"}, {"2 4"})

    play_sites(story)


@pytest.mark.thorough
def test_cut_link_hides_the_other_site_until_it_returns() -> None:
    async def story(nodes: Nodes) -> None:
        await nodes["s2"].naming.register("orders", "10.0.0.5", 80)
        await trio.sleep(1)
        async with trio.open_nursery() as nursery:
            pushes = await nursery.start(record_pushes, nodes, "n2")
            cut(nodes)
            await trio.sleep(2.5)
            nodes.heal()
            await trio.sleep(8)
            assert pushes == ["1 2 5"], "a hiccup changes no list"

            cut(nodes)
            await trio.sleep(LOST_SECONDS)
            assert (lists(nodes, A), lists(nodes, B)) == ({"1"}, {"2 5"})
            await nodes["s2"].naming.deregister("orders", "10.0.0.5", 80)
            await trio.sleep(2 * limits.DISTRO_CONNECTION_GRACE_SECONDS + 5)
            assert lists(nodes, A, "stock") == {"3"}
            assert await sites_of(nodes, "n2", "orders") == {"10.0.0.1": "a", "10.0.0.2": "b?", "10.0.0.5": "b?"}

            nodes.heal()
            await trio.sleep(5)
            assert lists(nodes, A + B) == {"1 2"}
            assert pushes == ["1 2 5", "1", "1 2"], "an instance that left during the cut does not return"
            nursery.cancel_scope.cancel()

    play_sites(story)


@pytest.mark.thorough
def test_lost_site_is_not_adopted_and_goes_after_its_grace_period() -> None:
    async def story(nodes: Nodes) -> None:
        await register_addresses(nodes, "s1")
        await trio.sleep(1)
        for name in B:
            nodes.kill(name)
        await trio.sleep(SITE_GRACE_SECONDS - 5)
        assert await sites_of(nodes, "n3", "web") == dict.fromkeys(ADDRESSES, "b?")
        await trio.sleep(7)
        assert lists(nodes, A, "web") == lists(nodes, A, "stock") == {""}

    play_sites(story)


@pytest.mark.thorough
def test_restarted_site_does_not_bring_dead_instances_back() -> None:
    async def story(nodes: Nodes) -> None:
        for name in B:
            nodes.kill(name)
        await trio.sleep(LOST_SECONDS)
        await nodes.start(*B)
        await nodes["s2"].naming.register("orders", "10.0.0.4", 80)
        await trio.sleep(3)
        assert lists(nodes, A) == {"1 4"}
        await trio.sleep(limits.DISTRO_CONNECTION_GRACE_SECONDS)
        assert lists(nodes, A + B, "stock") == {""}

    play_sites(story)


@pytest.mark.thorough
def test_addresses_stay_in_their_site_and_expire_without_the_other() -> None:
    async def story(nodes: Nodes) -> None:
        await register_addresses(nodes, "n1")
        await call(nodes, "s1", "PUT", f"{INSTANCE}/beat", serviceName="web", ip=ADDRESSES[0], port="80")
        await trio.sleep(1)
        assert await sites_of(nodes, "s3", "web") == dict.fromkeys(ADDRESSES, "a") | {ADDRESSES[0]: "b"}
        for one in A:  # a slow link keeps its connections, like a member that is paused
            for other in B:
                nodes.wiring.throttle(one, other, 1)
                nodes.wiring.throttle(other, one, 1)
        await trio.sleep(33)
        assert await sites_of(nodes, "n2", "web") == {ADDRESSES[0]: "b?"}
        assert await sites_of(nodes, "s2", "web") == dict.fromkeys(ADDRESSES[1:], "a?")

    play_sites(story)


@pytest.mark.thorough
def test_site_restarts_by_itself_while_the_link_is_cut() -> None:
    async def story(nodes: Nodes) -> None:
        cut(nodes)
        for site, expected in ((A, "1"), (B, "2")):
            for name in site:
                nodes.kill(name)
            with trio.fail_after(LOST_SECONDS + 2):
                await nodes.start(*site)
            assert (lists(nodes, site), lists(nodes, site, "stock")) == ({expected}, {"3"})
        nodes.kill("s3")
        with trio.fail_after(LOST_SECONDS + 2):
            await nodes.start("s3")
        assert lists(nodes, ("s3",)) == {"2"}

    play_sites(story)


@pytest.mark.thorough
def test_site_that_restarts_with_a_slow_link_loads_from_the_other() -> None:
    async def story(nodes: Nodes) -> None:
        for name in B:
            nodes.kill(name)
        await nodes["n2"].naming.register("orders", "10.0.0.4", 80)
        for one in A:
            for other in B:
                nodes.wiring.slow(one, other, 0.2)
                nodes.wiring.slow(other, one, 0.2)
        for name in B:
            nodes.machines[name].start()
        first_lists: dict[str, set[str]] = {}
        with trio.fail_after(10):
            while len(first_lists) < len(B):
                await trio.sleep(0.01)
                for name in B:
                    if nodes.machines[name].process is not None and nodes[name]._distro.is_serving:
                        first_lists.setdefault(name, lists(nodes, (name,)))
        assert first_lists == {name: {"1 2 4"} for name in B}

    play_sites(story)


@pytest.mark.thorough
def test_health_checks_follow_a_promotion() -> None:
    async def story(nodes: Nodes) -> None:
        def count_checked(site: tuple[str, ...]) -> int:
            return sum(len(json.loads(nodes[name]._hub.naming.checked_instances(0, 100)[0])) for name in site)

        for ip in ADDRESSES:
            await call(nodes, "s1", "POST", INSTANCE, serviceName="db", ip=ip, port="80", ephemeral="false")
        await trio.sleep(1)
        assert (count_checked(A), count_checked(B)) == (len(ADDRESSES), 0)
        await call(nodes, "s1", "POST", "/nacos/v3/admin/core/cluster/sites/promote", site="b")
        await trio.sleep(1)
        assert (count_checked(A), count_checked(B)) == (0, len(ADDRESSES))

    play_sites(story)


@pytest.mark.thorough
def test_drain_and_history_name_the_members_behind_a_cut_link() -> None:
    async def story(nodes: Nodes) -> None:
        cut(nodes)
        await trio.sleep(limits.DISTRO_DOWN_SECONDS + 1)
        place, silent = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}, [f"{name}:8848" for name in B]
        report = await call(nodes, "n2", "POST", "/nacos/v3/admin/ns/instance/drain", 409, **place, timeoutSeconds="1")
        assert (report["missingMembers"], lists(nodes, A)) == (silent, {"2"})
        history = await call(nodes, "n2", "GET", "/nacos/v3/admin/ns/history", serviceName="orders")
        assert history["missingMembers"] == silent

    play_sites(story)


@pytest.mark.thorough
def test_survivors_without_a_majority_remove_an_instance_of_a_lost_member() -> None:
    async def story(nodes: Nodes) -> None:
        place = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}
        await nodes["n2"].naming.register("orders", "10.0.0.4", 80)
        await call(nodes, "n3", "DELETE", "/nacos/v3/admin/ns/instance", 400, **place)
        nodes.kill("n1")
        nodes.kill("n2")
        await trio.sleep(limits.DISTRO_DOWN_SECONDS)
        await call(nodes, "n3", "DELETE", "/nacos/v3/admin/ns/instance", **place)
        await call(nodes, "s2", "DELETE", INSTANCE, **place | {"ip": "10.0.0.4"})
        await trio.sleep(0.5)
        assert lists(nodes, ("n3", *B)) == {"2"}
        history = await call(nodes, "s3", "GET", "/nacos/v3/admin/ns/history", serviceName="orders")
        left = {each["ip"]: each["reason"] for each in history["events"] if each["kind"] == "left"}
        assert left == {"10.0.0.1": "operator", "10.0.0.4": "operator"}

    play_sites(story)


@pytest.mark.thorough
def test_instances_go_with_the_removed_members_of_a_lost_site() -> None:
    async def story(nodes: Nodes) -> None:
        await register_addresses(nodes, "s1")
        await trio.sleep(1)
        for name in B:
            nodes.kill(name)
        await trio.sleep(limits.DISTRO_DOWN_SECONDS)
        for name in B:
            await call(nodes, "n1", "DELETE", "/nacos/v3/admin/core/cluster/member", member=name)
        await trio.sleep(2)
        assert lists(nodes, A) == {"1"}
        assert await sites_of(nodes, "n3", "web") == dict.fromkeys(ADDRESSES, "b?")
        await trio.sleep(limits.DISTRO_CONNECTION_GRACE_SECONDS + limits.DISTRO_ADDRESS_GRACE_SECONDS)
        assert lists(nodes, A, "web") == lists(nodes, A, "stock") == {""}

    play_sites(story)


@pytest.mark.thorough
def test_instance_that_moves_behind_a_cut_link_stays_disabled() -> None:
    async def story(nodes: Nodes) -> None:
        await call(nodes, "n1", "PUT", INSTANCE, serviceName="orders", ip="10.0.0.1", port="80", enabled="false")
        await trio.sleep(1)
        cut(nodes)
        await nodes["n1"].naming.deregister("orders", "10.0.0.1", 80)
        await nodes["s2"].naming.register("orders", "10.0.0.1", 80)
        await trio.sleep(METADATA_KEPT_MS / 1000 + 15)
        nodes.heal()
        await trio.sleep(8)
        assert await sites_of(nodes, "n3", "orders") == {"10.0.0.1": "b", "10.0.0.2": "b"}
        assert lists(nodes, A + B) == {"2"}

    play_sites(story)


@pytest.mark.thorough
def test_broken_link_to_the_other_site_moves_no_address() -> None:
    async def story(nodes: Nodes) -> None:
        nodes.separate("n1", "s1")
        await trio.sleep(LOST_SECONDS)
        assert {tuple(nodes[name]._distro.consistency().responsible) for name in A} == {A}
        assert lists(nodes, A + B) == {"1 2"}

    play_sites(story)


@pytest.mark.thorough
def test_member_that_does_not_return_with_its_site_gets_a_grace_period() -> None:
    async def story(nodes: Nodes) -> None:
        cut(nodes)
        nodes.kill("s1")
        await trio.sleep(2 * limits.DISTRO_CONNECTION_GRACE_SECONDS + 5)
        nodes.heal()
        await trio.sleep(10)
        assert (lists(nodes, A), lists(nodes, A, "stock")) == ({"1"}, {"3"})
        await trio.sleep(2 * limits.DISTRO_CONNECTION_GRACE_SECONDS)
        assert lists(nodes, A, "stock") == {""}

    play_sites(story)
