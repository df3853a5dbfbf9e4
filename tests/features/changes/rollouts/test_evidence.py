"""The evidence of rollouts in a simulated cluster: reports, readers, pauses of members and outside checks."""

import hashlib
from collections.abc import Callable
from functools import partial
from urllib.parse import urlsplit

import pytest
import trio

from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.rollouts.tasks.probes import ANSWER_SECONDS
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.system.outbound import Caller, NoAnswer, NotReached, Response
from support.distro_nodes import NAMES
from support.rollout_fleet import KEY, OLD, Application, Fleet, call_http, story

HANGS = -1
"""In place of a status: the request times out."""
URL = "http://ann:hunter2@10.1.0.1/t0ken"
with_networks = partial(story, webhook_networks="10.1.0.0/16", health_check_networks="10.0.0.0/16")


async def report(fleet: Fleet, application: Application, content: str, outcome: str) -> None:
    form = KEY | {"md5": hashlib.md5(content.encode()).hexdigest(), "outcome": outcome, "reason": "no number"}
    async with fleet.connect(application.member, application.ip) as stream:
        assert (await call_http(stream, "POST", "/nacos/v3/client/cs/config/report", form))[0] == 200


async def read_once(fleet: Fleet, ip: str) -> str:
    async with fleet.connect("n2", ip) as stream:
        return (await call_http(stream, "GET", "/nacos/v1/cs/configs", KEY))[1]


def collect_events(fleet: Fleet) -> list:
    events = []
    fleet.nodes["n2"].state_machine[Webhooks].announce = events.append
    return events


@pytest.mark.thorough
@story
async def test_rejection_takes_it_back_whatever_the_tolerance(fleet: Fleet) -> None:
    events = collect_events(fleet)
    first, second, *_ = await fleet.add(4)
    await report(fleet, first, "new", "rejected")  # of an earlier attempt
    await trio.sleep(1)
    await fleet.start("new", steps=100, pauseSeconds=60, tolerancePercent=50)
    await fleet.until(1)
    await report(fleet, second, OLD, "rejected")
    await trio.sleep(2)
    assert (await fleet.status())["state"] == "running"
    await report(fleet, second, "new", "rejected")
    ended = await fleet.until()
    assert ended["reason"] == f"in the step of 100 %, 1 address rejected the new version ({second.ip})"
    assert (ended["selected"]["rejectedCount"], ended["evidence"]["rejection"]) == (1, "no number")
    assert await fleet.versions() == (OLD, [])
    assert events[-1].summary.startswith("The rollout of DEFAULT_GROUP/app.txt in public was taken back")


@pytest.mark.thorough
@story
async def test_result_says_what_it_rests_on(fleet: Fleet) -> None:
    events = collect_events(fleet)
    applications = [*await fleet.add(3), *await fleet.add(1, ip="10.0.0.1")]
    await fleet.do("POST", "ns/instance", serviceName="orders", ip="10.0.0.2", port=80, ephemeral="false")
    await fleet.start("new", steps=25)
    await fleet.until(2)
    await report(fleet, applications[2], "new", "applied")
    seconds = (await fleet.until())["evidence"]["seconds"]
    await trio.sleep(2)
    watch = f"watched 4 clients at 3 addresses for {seconds} s: connections, 1 registered instance"
    summary = f"{watch}; addresses that reported: 1 applied, 0 rejected; no outside check"
    assert 6 <= seconds <= 12
    assert (await fleet.status())["evidence"]["summary"] == events[-1].details["evidence"] == summary
    machine = fleet.nodes["n1"].state_machine
    before = machine[Rollouts].save()
    machine.restore(machine.freeze().encode())
    assert machine[Rollouts].save() == before
    assert len({fleet.nodes[name].state_machine.freeze().digests()["rollout_evidence"] for name in NAMES}) == 1


@pytest.mark.thorough
@story
async def test_steps_with_one_address_need_a_person(fleet: Fleet) -> None:
    events = collect_events(fleet)
    await fleet.add(1)
    await fleet.start("new", steps=50)
    assert (await fleet.until())["reason"].startswith("the steps cannot reach different clients")
    assert fleet.having_seen("new") == []
    assert [(each.type, each.details["evidence"][:17]) for each in events] == [("rollout.waiting", "watched no client")]
    await fleet.do("POST", "cs/rollout/continue")
    summary = (await fleet.until())["evidence"]["summary"]
    assert summary.startswith("watched 1 client at 1 address")
    assert summary.endswith("a person allowed 1 step without evidence")


@pytest.mark.thorough
@story
async def test_reader_that_never_listens_needs_a_person(fleet: Fleet) -> None:
    """A new leader knows it too, although the member that served it has restarted."""
    await fleet.add(2)
    await fleet.start("new", steps=100)
    await fleet.until(1)
    assert await read_once(fleet, "10.0.9.1") == "new"
    await trio.sleep(2)
    fleet.nodes.kill("n2")
    await fleet.nodes.start("n2")
    held = await fleet.until()
    assert held["reason"] == "in the step of 100 %, 1 address read the new version without listening (10.0.9.1)"
    assert (held["state"], held["evidence"]["unheardCount"]) == ("waiting", 1)


@pytest.mark.thorough
@story
async def test_reader_that_listens_late_passes(fleet: Fleet) -> None:
    await fleet.add(2)
    await fleet.start("new", steps=100)
    await fleet.until(1)
    await read_once(fleet, "10.0.9.1")
    await trio.sleep(8)
    assert (await fleet.status())["state"] == "running"
    await fleet.add(1, ip="10.0.9.1")
    assert (await fleet.until())["state"] == "finished"


@pytest.mark.thorough
@pytest.mark.parametrize(("content", "polls", "ip"), [("loop", False, "10.0.0.1"), ("late", True, "10.0.9.1")])
@story
async def test_clients_that_keep_dying_need_a_person(fleet: Fleet, content: str, polls: bool, ip: str) -> None:
    for each in await fleet.add(2):
        each.is_fragile = False
    await fleet.start(content, steps=100)
    await fleet.until(1)
    await fleet.add(1, polls=polls, ip=ip)
    held = await fleet.until()
    assert held["state"] == "waiting"
    assert held["reason"].endswith(f"keep ending after they have read the new version ({ip})")


@pytest.mark.thorough
@pytest.mark.parametrize(("is_leader", "seconds"), [(False, 4), (True, 15)])
@story
async def test_pause_of_a_member_is_not_held_against_it(fleet: Fleet, is_leader: bool, seconds: int) -> None:
    """Its clients notice the pause and reconnect, some only after its end."""
    paused = next(name for name in NAMES if (name == fleet.leader) == is_leader)
    early, late = await fleet.add(2, polls=False, on=[paused])
    await fleet.start("new", steps=100, pauseSeconds=5)
    await fleet.until(1)
    fleet.nodes.machines[paused].process.stalled_until = trio.current_time() + seconds
    await trio.sleep(seconds)
    early.restart()
    await trio.sleep(4)
    late.restart()
    assert (await fleet.until())["state"] == "finished"


@pytest.fixture
def answer(monkeypatch: pytest.MonkeyPatch) -> Callable[[Callable[[str], int]], None]:
    """Return a function that sets the status of each host. The status 0 refuses the connection."""

    def set_answers(find_status: Callable[[str], int]) -> None:
        async def call(self: Caller, method: str, url: str, *more: object) -> Response:
            await trio.sleep(0.1)
            if (status := find_status(urlsplit(url).hostname)) == HANGS:
                await trio.sleep(ANSWER_SECONDS)
                raise NoAnswer("timeout", seconds="5")
            if status:
                return Response(status, b"", {})
            raise NotReached("connection-refused")

        monkeypatch.setattr(Caller, "call", call)

    return set_answers


@pytest.mark.thorough
@with_networks
async def test_failing_url_takes_it_back_under_a_new_leader(fleet: Fleet, answer: Callable) -> None:
    await fleet.add(2)
    answer(lambda host: 503 if fleet.having_seen("new") else 200)
    await fleet.start("new", steps=50, checkUrl=URL)
    await fleet.until(1)
    await fleet.do("POST", "core/ops/raft", command="transferLeader", value="")
    ended = await fleet.until()
    assert ended["reason"] == "in the step of 50 %, the URL fails: it answers with status 503"
    assert (ended["state"], ended["evidence"]["checks"][0]["target"]) == ("taken-back", "http://10.1.0.1/…")
    assert "hunter2" not in str(fleet.nodes["n1"].state_machine[Rollouts].save())


@pytest.mark.thorough
@with_networks
async def test_check_that_was_bad_before_neither_fails_nor_passes(fleet: Fleet, answer: Callable) -> None:
    await fleet.add(2)
    answer(lambda host: 503)
    await fleet.start("new", steps=100, pauseSeconds=1, checkUrl=URL)
    held = await fleet.until()
    assert (held["step"], held["reason"][:37]) == (0, "a check is not good before the change")
    await fleet.do("POST", "cs/rollout/continue")
    held = await fleet.until()
    assert (held["state"], held["step"], held["evidence"]["checks"][0]["state"]) == ("waiting", 1, "unknown")
    assert held["reason"].endswith("it had not passed before the change either")


@pytest.mark.thorough
@with_networks
async def test_good_check_without_clients_is_no_pass(fleet: Fleet, answer: Callable) -> None:
    answer(lambda host: 200)
    await fleet.start("new", pauseSeconds=1, checkUrl=URL)
    evidence = (await fleet.until())["evidence"]
    assert (evidence["summary"], evidence["checks"][0]["state"]) == ("watched no client; the URL: no result", "unknown")


@pytest.mark.thorough
@with_networks
async def test_check_that_cannot_be_read_is_no_pass(fleet: Fleet, answer: Callable) -> None:
    await fleet.add(2)
    answer(lambda host: 0 if fleet.having_seen("new") else 200)
    await fleet.start("new", steps=100, pauseSeconds=1, checkUrl=URL)
    held = await fleet.until()
    assert (held["state"], held["step"]) == ("waiting", 1)
    assert held["reason"].endswith("the URL cannot be read: no connection: it is refused")


@pytest.mark.thorough
@with_networks
async def test_check_that_fails_once_repeats_the_step(fleet: Fleet, answer: Callable) -> None:
    await fleet.add(2)
    statuses = []
    answer(lambda host: statuses.pop() if statuses else 200)
    await fleet.start("new", steps=100, checkUrl=URL)
    await fleet.until(1)
    await trio.sleep(1.5)
    statuses.append(503)
    assert (await fleet.until())["evidence"]["summary"].endswith("the URL: passed")
    assert [each.round for each in fleet.nodes["n1"].state_machine[Rollouts]] == [2]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("failing", "status", "state", "words"),
    [
        ("none", 503, "finished", "the health path: passed on 4 instances"),
        ("selected", 503, "taken-back", "the health path fails on 1 of 1 instances"),
        ("all", 503, "waiting", "3 of 3 others had troubles"),
        ("selected", HANGS, "taken-back", "it does not answer within 5 s; 0 of 3 others had troubles"),
    ],
)
@with_networks
async def test_health_path_is_compared_with_the_others(
    fleet: Fleet, answer: Callable, failing: str, status: int, state: str, words: str
) -> None:
    def find_status(host: str) -> int:
        selected = [each.ip for each in fleet.having_seen("new")]
        return status if {"none": False, "selected": host in selected, "all": selected}[failing] else 200

    for each in await fleet.add(4):
        for service in ("orders", "without-http"):
            await fleet.do("POST", "ns/instance", serviceName=service, ip=each.ip, port=len(service), ephemeral="true")
    await fleet.do("PUT", "ns/ops/switches", entry="healthCheckEnabled", value="false")
    await trio.sleep(1)  # only instances that the leader knows before the start are compared
    answer(find_status)
    await fleet.start("new", steps=25, pauseSeconds=1, healthPath="/health", healthService="orders")
    ended = await fleet.until()
    text = f"{ended['reason']} {ended['evidence']['summary']}"
    assert (ended["state"], words in text) == (state, True), text


@pytest.mark.thorough
@pytest.mark.parametrize(("ip", "words"), [("", "no instance to probe"), ("10.2.0.1", "does not allow it")])
@with_networks
async def test_health_path_without_an_allowed_instance_is_no_pass(
    fleet: Fleet, answer: Callable, ip: str, words: str
) -> None:
    answer(lambda host: 200)
    (application,) = await fleet.add(1, polls=False)
    application.instance_ip = ip
    application.restart()
    await trio.sleep(1)
    await fleet.start("new", steps=100, pauseSeconds=1, healthPath="/health")
    held = await fleet.until()
    assert (held["state"], held["step"], held["reason"].endswith(words)) == ("waiting", 0, True), held
