"""Rollouts in a simulated cluster of three members, with applications that fail in many ways."""

import pytest
import trio

from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.webhooks.state import Webhooks
from support.distro_nodes import NAMES
from support.rollout_fleet import OLD, Fleet, story
from support.slow import slow_after


@pytest.mark.thorough
@pytest.mark.parametrize("offset_ms", slow_after(1, [7_200_000, -7_200_000]))
@story
async def test_pause_counts_elapsed_time_while_all_clocks_jump(fleet: Fleet, offset_ms: int) -> None:
    await fleet.add(2)
    await fleet.start("new", steps="50,100", pauseSeconds=50)
    await fleet.until(1)
    began = trio.current_time()
    for machine in fleet.nodes.machines.values():
        machine.wall_offset_ms = offset_ms
    assert (await fleet.until(2))["step"] == 2
    assert 49 < trio.current_time() - began < 55


@story
async def test_good_version_reaches_1_5_and_20_clients(fleet: Fleet) -> None:
    events = []
    fleet.nodes["n2"].state_machine[Webhooks].announce = events.append
    await fleet.add()
    await fleet.start("new", changeMessage="why")
    for step, count in ((1, 1), (2, 5), (3, 20)):
        await fleet.until(step)
        assert len(fleet.having_seen("new")) == count
        assert await fleet.versions() == (OLD, ["rollout"])
    assert (await fleet.until())["state"] == "finished"
    assert await fleet.versions() == ("new", [])
    assert all(each.seen == [OLD, "new"] for each in fleet.applications)
    assert [each.details["state"] for each in events if each.type == "rollout.ended"] == ["finished"]
    digests = [fleet.nodes[name].state_machine.freeze().digests()["ended_rollouts"] for name in NAMES]
    assert len(set(digests)) == 1


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("content", "polls", "words"),
    [
        ("exit", False, "disconnected"),
        ("exit", True, "disconnected"),
        ("loop", False, "disconnected"),
        ("loop", True, "disconnected"),
        ("late", True, "disconnected"),
        ("once", False, "disconnected and returned"),
        ("once", True, "disconnected and returned"),
        ("deaf", False, "did not receive the new version"),
    ],
)
@story
async def test_failing_first_step_is_taken_back(fleet: Fleet, content: str, polls: bool, words: str) -> None:
    await fleet.add(polls=polls)
    await fleet.start(content)
    ended = await fleet.until()
    (first,) = fleet.having_seen(content)
    assert ended["state"] == "taken-back"
    assert ended["reason"].startswith(f"in the step of 5 %, 1 of 1 addresses {words}")
    assert ended["reason"].endswith(f"({first.ip}); 0 of 19 others had troubles")
    assert await fleet.versions() == (OLD, [])


@pytest.mark.thorough
@story
async def test_client_that_reports_only_when_notified_passes(fleet: Fleet) -> None:
    await fleet.add(3, polls=False)
    await fleet.start("quiet", steps=100)
    assert (await fleet.until())["state"] == "finished"


@pytest.mark.thorough
@story
async def test_one_failure_in_the_last_step_is_taken_back(fleet: Fleet) -> None:
    await fleet.add()
    for each in fleet.applications:
        each.is_fragile = False
    await fleet.start("loop")
    await fleet.until(2)
    next(each for each in fleet.applications if "loop" not in each.seen).is_fragile = True
    ended = await fleet.until()
    assert (ended["state"], ended["step"]) == ("taken-back", 3)
    await trio.sleep(1)
    assert all(each.seen[-1] == OLD for each in fleet.applications)


@pytest.mark.thorough
@story
async def test_instance_that_fails_for_a_while_takes_it_back(fleet: Fleet) -> None:
    naming = fleet.nodes["n3"].naming
    for each in await fleet.add():
        await fleet.do("POST", "ns/instance", serviceName=each.ip, ip=each.ip, port=80, ephemeral="true")
    await trio.sleep(1)
    await fleet.start("new", pauseSeconds=6)
    await fleet.until(1)
    (first,) = fleet.having_seen("new")
    await fleet.do("DELETE", "ns/instance", serviceName=first.ip, ip=first.ip, port=80, ephemeral="true")
    await trio.sleep(2.5)
    await naming.register(first.ip, first.ip, 80)
    assert f"1 of 1 addresses lost healthy instances ({first.ip})" in (await fleet.until())["reason"]


@pytest.mark.thorough
@story
async def test_disabled_instance_at_another_address_takes_it_back(fleet: Fleet) -> None:
    for each in await fleet.add(3, polls=False):
        each.instance_ip = each.ip.replace("10.", "172.", 1)
        each.restart()
    await trio.sleep(1)
    await fleet.start("new")
    await fleet.until(1)
    (first,) = fleet.having_seen("new")
    await fleet.do("PUT", "ns/instance", serviceName="orders", ip=first.instance_ip, port=80, enabled="false")
    assert f"1 of 1 addresses lost healthy instances ({first.ip})" in (await fleet.until())["reason"]


@pytest.mark.thorough
@pytest.mark.parametrize(("content", "state"), [("new", "finished"), ("exit", "taken-back")])
@story
async def test_dead_leader_whose_clients_have_moved_needs_no_person(fleet: Fleet, content: str, state: str) -> None:
    await fleet.add()
    await fleet.start(content)
    await fleet.until(1)
    leader = fleet.leader
    fleet.nodes.kill(leader)
    for each in fleet.applications:
        each.member = next(name for name in NAMES if name != leader) if each.member == leader else each.member
    await trio.sleep(5)
    assert (await fleet.until())["state"] == state


@pytest.mark.thorough
@story
async def test_client_that_reports_only_when_notified_is_current_without_a_look(fleet: Fleet) -> None:
    await fleet.add(1, polls=False)
    for path, find_behind in (
        ("delivery", lambda found: found["clients"][0]["isBehind"]),
        ("delivery/list", lambda found: found["items"][0]["behindCount"]),
    ):
        behind = []
        for content in (OLD, "quiet"):
            await fleet.do("POST", "cs/config", content=content)
            await trio.sleep(1)
        for _ in range(2):
            behind.append(find_behind(await fleet.do("GET", f"cs/config/{path}", api="console")))
            await trio.sleep(1)
        assert behind == [False, False]


@pytest.mark.thorough
@pytest.mark.parametrize("has_new_addresses", slow_after(1, [False, True]))
@story
async def test_deployment_of_both_groups_repeats_the_step(fleet: Fleet, has_new_addresses: bool) -> None:
    old = await fleet.add()
    await fleet.start("new")
    await fleet.until(2)
    for each in old:
        each.stop() if has_new_addresses else each.restart()
    await fleet.add(20 * has_new_addresses)
    await trio.sleep(8)
    repeated = await fleet.status()
    assert (repeated["step"], repeated["reason"][:15]) == (2, "no clear result")
    assert (await fleet.until())["state"] == "finished"


@pytest.mark.thorough
@pytest.mark.parametrize(("steps", "state"), [("25,100", "finished"), ("100", "taken-back")])
@story
async def test_replaced_client_in_the_last_step_needs_an_earlier_step(fleet: Fleet, steps: str, state: str) -> None:
    old = await fleet.add(4)
    await fleet.start("new", steps=steps)
    await fleet.until(steps.count(",") + 1)
    await fleet.add(1)
    old[0].stop()
    assert (await fleet.until())["state"] == state


@pytest.mark.thorough
@story
async def test_failure_during_a_deployment_is_still_found(fleet: Fleet) -> None:
    await fleet.add()
    await fleet.start("exit")
    await fleet.until(1)
    for each in fleet.applications:
        each.restart()
    assert (await fleet.until())["state"] == "taken-back"
    assert len(fleet.having_seen("exit")) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("content", "step", "state"), [("new", 3, "finished"), ("exit", 1, "taken-back"), ("late", 1, "taken-back")]
)
@pytest.mark.parametrize("are_all", slow_after(1, [False, True]))
@story
async def test_restart_changes_no_result(fleet: Fleet, are_all: bool, content: str, step: int, state: str) -> None:
    await fleet.add()
    await fleet.start(content)
    await fleet.until(step)
    names = NAMES if are_all else [fleet.leader]
    for name in names:
        fleet.nodes.kill(name)
    await trio.sleep(5)
    await fleet.nodes.start(*names)
    await trio.sleep(1)
    ended = await fleet.until()
    assert (ended["state"], ended["step"]) == (state, step)


@pytest.mark.thorough
@story
async def test_new_leader_knows_a_crash_that_nobody_has_seen(fleet: Fleet) -> None:
    await fleet.add()
    await fleet.start("once")
    while not fleet.having_seen("once"):  # noqa: ASYNC110
        await trio.sleep(0.01)
    leader = fleet.leader
    await fleet.do("POST", "core/ops/raft", command="transferLeader", value="")
    assert fleet.leader != leader
    assert "disconnected and returned" in (await fleet.until())["reason"]


@pytest.mark.thorough
@story
async def test_silent_member_needs_a_person_only_for_its_canaries(fleet: Fleet) -> None:
    await fleet.add()
    await fleet.start("new", steps="25")
    await fleet.until(1)
    leader = fleet.leader
    fleet.nodes.kill(leader)
    await trio.sleep(5)
    held = await fleet.until()
    assert (held["state"], held["step"]) == ("waiting", 1)
    assert held["reason"].startswith(f"the member {leader}:8848 does not answer")
    await fleet.do("POST", "cs/rollout/continue")
    assert (await fleet.until())["reason"] == "all steps have passed"


@pytest.mark.thorough
@story
async def test_no_listener_needs_a_person(fleet: Fleet) -> None:
    await fleet.start("new")
    held = await fleet.until()
    assert (held["state"], held["step"], held["reason"][:17]) == ("waiting", 0, "no client listens")
    await fleet.do("POST", "cs/rollout/continue")
    held = await fleet.until()
    assert (held["state"], held["step"]) == ("waiting", 1)
    await fleet.add()
    await fleet.do("POST", "cs/rollout/continue")
    assert (await fleet.until())["reason"] == "all steps have passed"


@pytest.mark.thorough
@story
async def test_shared_address_needs_a_person(fleet: Fleet) -> None:
    await fleet.add(ip="10.0.0.1")
    await fleet.start("exit")
    assert "would reach 20 of 20 clients" in (await fleet.until())["reason"]
    assert fleet.having_seen("exit") == []
    for each in fleet.applications[1:]:
        each.is_fragile = False
    await fleet.do("POST", "cs/rollout/continue")
    assert (await fleet.until())["state"] == "taken-back"


@pytest.mark.thorough
@story
async def test_paused_rollout_stays_and_still_guards(fleet: Fleet) -> None:
    await fleet.add()
    started = await fleet.start("new")
    assert "is running" in (await fleet.ask("POST", "cs/rollout/continue"))["data"]
    assert (await fleet.ask("POST", "cs/rollout/abort", id=started["id"] + 1))["code"] == 20004
    for step in (1, 2):
        await fleet.until(step)
        await fleet.do("POST", "cs/rollout/pause")
        await trio.sleep(6)
        assert (await fleet.status())["step"] == step
        if step == 1:
            await fleet.do("POST", "cs/rollout/continue")
    fleet.having_seen("new")[0].stop()
    await trio.sleep(6)
    assert (await fleet.status())["state"] == "taken-back"


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("method", "path", "form", "state", "versions"),
    [
        ("POST", "cs/rollout/abort", {}, "aborted", (OLD, [])),
        ("POST", "cs/config", {"content": "fix"}, "aborted", ("fix", [])),
        ("POST", "cs/config", {"content": OLD, "schema": "{}"}, "aborted", (OLD, [])),
        ("DELETE", "cs/config/gray", {"grayName": "rollout"}, "aborted", (OLD, [])),
        ("POST", "cs/config/gray/promote", {"grayName": "rollout"}, "finished", ("new", [])),
        ("POST", "cs/config", {"content": "x", "grayName": "rollout", "grayPercent": 1}, "aborted", (OLD, ["rollout"])),
        ("PUT", "cs/config/metadata", {"desc": "harmless"}, "finished", ("new", [])),
        ("POST", "cs/config", {"content": "x", "betaIps": "10.0.0.1,10.0.0.2"}, "finished", ("new", ["beta"])),
    ],
)
@pytest.mark.thorough
@story
async def test_change_by_another_person_is_kept(
    fleet: Fleet, method: str, path: str, form: dict, state: str, versions: tuple
) -> None:
    await fleet.add(4)
    await fleet.start("new", steps=100)
    await fleet.until(1)
    await fleet.do(method, path, **form)
    assert (await fleet.until())["state"] == state
    assert await fleet.versions() == versions


@pytest.mark.thorough
@story
async def test_removal_and_second_rollout(fleet: Fleet) -> None:
    await fleet.add(2)
    await fleet.start("new")
    assert (
        "rollout change-3 of app.txt has not ended" in (await fleet.ask("POST", "cs/rollout", content="other"))["data"]
    )
    machine = fleet.nodes["n1"].state_machine
    await fleet.until(1)
    before = machine[Rollouts].save()
    machine.restore(machine.freeze().encode())
    assert machine[Rollouts].save() == before
    await fleet.do("DELETE", "cs/config")
    assert (await fleet.until())["reason"] == "somebody removed the configuration"
    assert await fleet.do("GET", "cs/config/gray/list") == []
    assert (await fleet.start("first"))["id"] == 2
    assert (await fleet.until())["state"] == "finished"
