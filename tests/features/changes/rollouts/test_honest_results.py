"""A rollout says what has happened: to its steps, to clients that end or hang, and to people who listen."""

import json
import sys

import pytest
import trio

from nacos_core.client.labels import connection_labels
from support.rollout_fleet import story

PERSON = {"labels": {"interactive": "true"}, "polls": False}


async def start_set(fleet, steps="5,25,100"):
    body = {"values": [{"name": "mode", "revision": None, "value": "new"}], "plan": {"pauseSeconds": 3, "steps": steps}}
    assert (await fleet.send("change/rollout", json.dumps(body)))["code"] == 0


async def use_value(fleet):
    await fleet.do("POST", "cs/value", name="mode", value="first")
    await fleet.do("POST", "cs/config", content="${{ mode }}", values="true")


@story
async def test_processes_at_one_address_wait_for_a_person(fleet):
    await use_value(fleet)
    await fleet.add(4, polls=False, ip="10.0.0.1", name="orders")
    await start_set(fleet)
    found = await fleet.until()
    assert (found["state"], fleet.having_seen("new")) == ("waiting", [])
    assert "would reach 4 of 4 clients, because they share addresses" in found["reason"]


@story
async def test_skipped_steps_are_named_from_start_to_end(fleet):
    await use_value(fleet)
    await fleet.add(1, polls=False, name="orders")
    await start_set(fleet)
    begun, ended = await fleet.until(step=1), await fleet.until()
    assert (begun["step"], ended["state"]) == (3, "finished")
    assert all("were skipped" in each["reason"] for each in (begun, ended))


@story
async def test_step_that_reaches_as_far_as_the_next_says_so(fleet):
    for ip in ("10.0.0.1", "10.0.0.2"):
        await fleet.add(3, polls=False, ip=ip)
    await fleet.start("new", steps="5,25,100")
    assert (await fleet.until(step=1))[
        "reason"
    ] == "the step of 5 % reaches 3 of 6 clients, because they share addresses"
    assert (await fleet.until())["reason"] == "all steps have passed"


@pytest.mark.parametrize(
    ("others_count", "ip", "instance_ip"),
    [(0, "10.0.0.9", ""), (1, "10.0.0.9", ""), (1, "10.0.0.9", "10.0.0.9"), (1, "10.0.0.1", "10.0.0.1")],
    ids=["alone", "job", "scale-down", "scale-down on one machine"],
)
@story
async def test_client_that_ends_in_order_is_no_failure(fleet, others_count, ip, instance_ip):
    await fleet.add(others_count, polls=False, name="web", verdict="applied")
    (job,) = await fleet.add(1, polls=False, ip=ip, name="report", verdict="applied", instance_ip=instance_ip)
    await fleet.start("new", steps="100", pauseSeconds=15)
    await fleet.until(step=1)
    await trio.sleep(2)
    await job.end_in_order()
    assert (await fleet.until())["state"] == "finished"


@story
async def test_canary_that_ends_in_order_is_replaced(fleet):
    await fleet.add(5, polls=False, verdict="applied")
    await fleet.start("new", steps="5,100")
    await fleet.until(step=1)
    await trio.sleep(1)
    (first,) = fleet.having_seen("new")
    await first.end_in_order()
    with trio.fail_after(60):
        while len(fleet.having_seen("new")) == 1:  # noqa: ASYNC110
            await trio.sleep(0.25)
    assert (len(fleet.having_seen("new")), (await fleet.status())["step"]) == (2, 1)
    assert (await fleet.until())["state"] == "finished"


@story
async def test_jobs_that_have_ended_stay_in_the_evidence(fleet):
    await fleet.add(3, polls=False, verdict="applied")
    await fleet.start("new", steps="30,100")
    for count in (1, 2):
        with trio.fail_after(60):
            while len(fleet.having_seen("new")) < count:  # noqa: ASYNC110
                await trio.sleep(0.25)
        await trio.sleep(0.5)
        await next(each for each in fleet.having_seen("new") if not each._life.cancel_called).end_in_order()
    found = await fleet.until()
    assert found["state"] == "waiting"
    assert found["evidence"]["summary"].startswith("watched 2 clients at 2 addresses")


@pytest.mark.parametrize("servers_count", [0, 1])
@story
async def test_result_counts_each_client_that_has_applied(fleet, servers_count):
    jobs = await fleet.add(4, polls=False, verdict="applied")
    for each in jobs * servers_count:
        await fleet.add(1, polls=False, verdict="applied", ip=each.ip)
    await fleet.start("new", steps="50,100", pauseSeconds=6)
    for step in (1, 2):
        begun = await fleet.until(step=step)
        assert begun["selected"]["behindCount"] <= 2, "the canaries of earlier steps have the version"
        await trio.sleep(1)
        await next(it for it in jobs if "new" in it.seen and not it._life.cancel_called).end_in_order()
    evidence = (await fleet.until())["evidence"]
    assert [evidence[each + "Count"] for each in ("clients", "addresses", "applied")] == [4 + 4 * servers_count, 4, 4]


@pytest.mark.parametrize(("label", "state"), [({}, "finished"), ({"app_interactive": "false"}, "taken-back")])
@story
async def test_person_is_shown_and_decides_nothing(fleet, label, state):
    await fleet.add(2, polls=False, verdict="applied")
    await fleet.add(1, polls=False, labels=PERSON["labels"] | label, verdict="rejected")
    (leaving,) = await fleet.add(1, **PERSON)
    await fleet.start("new", steps="100")
    await fleet.until(step=1)
    await trio.sleep(0.5)
    leaving.stop()
    assert (await fleet.until())["state"] == state
    clients = (await fleet.ask("GET", "cs/config/delivery", "console"))["data"]["clients"]
    assert [it["state"] for it in clients if it["isInteractive"]] == ["rejected"] * (state == "finished")


def test_prompt_of_python_marks_the_client(monkeypatch):
    monkeypatch.delattr(sys, "ps1", raising=False)
    assert connection_labels(None, None) == {}
    assert connection_labels(None, None, is_person=True) == PERSON["labels"]
    monkeypatch.setattr(sys, "ps1", ">>> ", raising=False)
    assert connection_labels(None, None) == PERSON["labels"]


@pytest.mark.parametrize("is_aborted", [True, False], ids=["aborted", "taken back"])
@story
async def test_hung_canary_stays_named_until_it_returns(fleet, is_aborted):
    async def count():
        returned = (await fleet.do("GET", "change", id=started["changeId"]))["returned"]
        return returned["count"], returned["lackingCount"], returned["lacking"]

    await fleet.add(4, polls=False, name="orders")
    started = await fleet.start("new", steps="25,100", pauseSeconds=90)
    await fleet.until(step=1)
    await trio.sleep(1)
    (canary,) = fleet.having_seen("new")
    canary.is_frozen = True
    await trio.sleep(25)  # it reads one more probe
    if is_aborted:
        await fleet.do("POST", "cs/rollout/abort")
    await trio.sleep(70)
    assert await count() == (4, 1, [canary.ip])
    assert "have returned" not in json.dumps(await fleet.do("GET", "change", id=started["changeId"]))
    canary.is_frozen = False
    canary.restart()
    await trio.sleep(1)
    assert await count() == (4, 0, [])
    await trio.sleep(35)
    canary.stop()
    await trio.sleep(1)
    assert await count() == (3, 0, [])
