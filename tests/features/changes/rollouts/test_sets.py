"""Rollouts of whole changes: values and applies, in a simulated cluster."""

import json

import pytest
import trio

from support.rollout_fleet import OLD, call_http, story

TEMPLATE = "${{ mode }}"
NAMES = ("app.txt", "other.txt", "third.txt")


async def prepare(fleet):
    """Let three templates refer to one value. The applications listen to the first."""
    await fleet.do("POST", "cs/value", name="mode", value=OLD, secret="true")
    for name in NAMES:
        await fleet.do("POST", "cs/config", dataId=name, content=TEMPLATE, values="true")
    await fleet.add()


async def start(fleet, text, **changes):
    body = {"values": [{"name": "mode", "revision": None, "value": text}], "plan": {"pauseSeconds": 3}} | changes
    return await fleet.send("change/rollout", json.dumps(body), changeMessage="rotate")


async def read_all(fleet, ip, names=NAMES):
    found = []
    for name in names:
        async with fleet.connect(fleet.leader, ip) as stream:
            key = {"dataId": name, "group": "DEFAULT_GROUP"}
            status, content = await call_http(stream, "GET", "/nacos/v1/cs/configs", key)
        found.append(content if status == 200 else None)
    return found


async def show(fleet, started):
    return (await fleet.do("GET", "change", id=started["data"]["changeId"]))["change"]


@story
async def test_value_reaches_all_templates_of_a_client_in_the_same_step(fleet):
    await prepare(fleet)
    started = await start(fleet, "new")
    await fleet.until(step=2)
    await fleet.do("POST", "cs/rollout/pause", dataId="third.txt")
    seen = {each.ip: tuple(await read_all(fleet, each.ip)) for each in fleet.applications}
    assert set(seen.values()) == {("new",) * 3, (OLD,) * 3}
    assert {ip for ip, each in seen.items() if "new" in each} == {each.ip for each in fleet.having_seen("new")}
    assert await fleet.do("POST", "cs/value/reveal", name="mode") == OLD
    await fleet.do("POST", "cs/rollout/continue")
    assert (await fleet.until())["state"] == "finished"
    assert (await read_all(fleet, "10.9.9.9"), await fleet.versions()) == (["new"] * 3, (TEMPLATE, []))
    change = await show(fleet, started)
    assert (change["state"], change["message"], change["filledCount"]) == ("done", "rotate", 3)
    assert (await fleet.do("GET", "change/list", dataId=""))["changes"][0]["changeId"] == change["changeId"]
    await fleet.do("POST", "change/undo", id=change["changeId"])
    assert await read_all(fleet, "10.9.9.9") == [OLD] * 3


@story
async def test_bad_set_is_taken_back_as_a_whole(fleet):
    await prepare(fleet)
    await fleet.do("POST", "cs/config", dataId="removed", content="stays")
    revision = (await fleet.do("GET", "cs/config/version", api="console", dataId="removed"))["revision"]
    created, removed = (
        {"dataId": "created", "revision": "", "content": "x"},
        {"dataId": "removed", "revision": revision},
    )
    started = await start(fleet, "exit", publish=[created], remove=[removed])
    found = await fleet.until()
    assert (found["state"], found["step"], found["configsCount"], found["valuesCount"]) == ("taken-back", 1, 5, 1)
    (victim, *_) = fleet.having_seen("exit")
    assert await read_all(fleet, victim.ip, (*NAMES, "created", "removed")) == [OLD] * 3 + [None, "stays"]
    assert await fleet.do("POST", "cs/value/reveal", name="mode") == OLD
    assert (await show(fleet, started))["itemsCount"] == 3


@pytest.mark.thorough
@story
async def test_set_survives_the_death_of_the_leader(fleet):
    await prepare(fleet)
    await start(fleet, "new")
    await fleet.until(step=1)
    fleet.nodes.kill(leader := fleet.leader)
    await trio.sleep(5)
    await fleet.nodes.start(leader)
    while (found := await fleet.until())["state"] == "waiting":
        await fleet.do("POST", "cs/rollout/continue")
    assert (found["state"], await read_all(fleet, "10.9.9.9")) == ("finished", ["new"] * 3)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("method", "path", "form", "served"),
    [
        pytest.param(
            "POST",
            "cs/value",
            {"name": "mode", "value": "theirs"},
            ["theirs"] * 3,
            marks=pytest.mark.confirms("ends-change"),
        ),
        ("POST", "cs/config", {"dataId": "third.txt", "content": "theirs", "values": "false"}, [OLD, OLD, "theirs"]),
        ("POST", "cs/config", {"dataId": "new.txt", "content": TEMPLATE, "values": "true"}, [OLD] * 3),
        ("DELETE", "cs/config", {"dataId": "third.txt"}, [OLD, OLD, None]),
        ("DELETE", "cs/config/gray", {"dataId": "other.txt", "grayName": "rollout"}, [OLD] * 3),
    ],
)
@story
async def test_change_by_somebody_else_ends_the_whole_rollout(fleet, method, path, form, served):
    await prepare(fleet)
    await start(fleet, "new")
    await fleet.until(step=2)
    await fleet.do(method, path, **form)
    found = await fleet.until()
    assert (found["state"], found["reason"].split()[0]) == ("aborted", "somebody")
    assert await read_all(fleet, fleet.having_seen("new")[0].ip) == served


@pytest.mark.thorough
@story
@pytest.mark.confirms("ends-change")
async def test_parts_of_a_rollout_are_not_promoted_or_rolled_out_alone(fleet):
    await prepare(fleet)
    await start(fleet, "new")
    assert "one part of a rollout" in str(await fleet.ask("POST", "cs/config/gray/promote", grayName="rollout"))
    assert "has not ended" in str(
        await fleet.ask("POST", "cs/rollout", dataId="third.txt", content="x", values="false")
    )
    assert "has not ended" in str(await start(fleet, "newer"))
    unused = [{"name": "unused", "revision": None, "value": "x"}]
    assert "nothing to roll out" in str(await start(fleet, "", values=unused))


@pytest.mark.thorough
@story
async def test_undo_can_roll_out_too(fleet):
    await prepare(fleet)
    changed = await fleet.do("POST", "cs/value", name="mode", value="new")
    undo = await fleet.do("POST", "change/undo/rollout", id=changed["changeId"], steps="50", pauseSeconds=3)
    assert await read_all(fleet, "10.9.9.9") == ["new"] * 3
    assert (await fleet.until())["state"] == "finished"
    assert await read_all(fleet, "10.9.9.9") == [OLD] * 3
    assert (await fleet.do("GET", "change", id=changed["changeId"]))["change"]["undoneById"] == undo["changeId"]
