"""All kinds of change in a simulated cluster, with review, schedule, rollout, undo, wrong clocks and lost leaders.

The reference is a dictionary and a list: the present items, and each change with the items before and after it.
`tests/stateful` has more operations and lets them overlap, but with right clocks.
"""

import json
import random
from collections import Counter
from dataclasses import dataclass
from urllib.parse import urlencode

import pytest
import trio

from nacos_core.replication.log_time import LogTime
from support import sweeps
from support.distro_nodes import NAMES, play
from support.reviews import MULTIPART, upload_of
from support.rollout_fleet import Fleet, exchange

CONFIGS, VALUES = ("a", "b", "c", "d"), ("plain", "secret")
PLACE = {"namespaceId": "public", "groupName": "G"}
ADDRESS = {"serviceName": "orders", "ip": "10.0.0.1", "port": 80, "ephemeral": "false"}
PASSWORD = "a password for all"
FORM = "application/x-www-form-urlencoded"


@dataclass
class Change:
    """``before`` and ``after`` have the same items. None: the item does not exist."""

    before: dict
    after: dict
    id: str = ""
    user: str = "nacos"
    done_count: int = 0
    """The number of changes before its request."""


class World:
    def __init__(self, fleet, seed):
        self.fleet, self.random, self.tokens = fleet, random.Random(seed), {}
        self.items, self.done, self.pending = {"weight": 1.0}, [], []
        self.number, self.counts = 0, Counter()

    # --- requests

    async def ask(self, method, path, body=None, /, user="nacos", **fields):
        text, type = urlencode(fields), FORM
        if body is None and method == "POST":
            text, body = "", text.encode()
        elif body is not None:
            type = MULTIPART["Content-Type"] if body.startswith(b"--") else "application/json"
        path = path if path[0] == "/" else f"/nacos/v3/admin/{path}"
        head = f"{method} {path}?{text} HTTP/1.1\r\nHost: node\r\naccessToken: {self.tokens.get(user, '')}\r\n"
        async with self.fleet.connect(self.random.choice(NAMES), "127.0.0.1") as stream:
            return await exchange(stream, head, type, body or b"")

    async def do(self, *request, **fields):
        status, text = await self.ask(*request, **fields)
        assert status in (200, 202), (request, fields, text)
        answer = json.loads(text)
        return answer.get("data", answer)

    async def begin(self):
        await self.log_in()
        await self.do("POST", "/nacos/v3/auth/user", username="bob", password=PASSWORD)
        await self.do("POST", "/nacos/v3/auth/role", username="bob", role="ROLE_ADMIN")
        await self.log_in("bob")
        await self.do("POST", "/nacos/v3/client/ns/instance", **ADDRESS)
        for name in VALUES:
            await self.set_value(name, {})

    async def log_in(self, user="nacos"):
        answer = await self.do("POST", "/nacos/v3/auth/user/login", user=None, username=user, password=PASSWORD)
        self.tokens[user] = answer["accessToken"]

    async def list_changes(self):
        page = await self.do("GET", "change/list", pageSize=200)
        assert page["next"] is None
        return {each["changeId"]: each for each in page["changes"]}

    # --- the reference

    def new_text(self):
        self.number += 1
        return f"text{self.number}"

    def new_content(self, name):
        """Return a content. ``a`` and ``b`` are templates."""
        return self.new_text() + {"a": " ${{ plain }}", "b": " ${{ plain }} ${{ secret }}"}.get(name, "")

    def served(self, name):
        content = self.items.get(name)
        for value in VALUES:
            content = content and content.replace(f"${{{{ {value} }}}}", self.items[value])
        return content

    def propose(self, after, **fields):
        return Change({name: self.items.get(name) for name in after}, after, **fields)

    def commit(self, change):
        self.items |= change.after
        self.done.append(change)

    async def commit_newest(self, change):
        """Record a change whose route does not return its id: it is the one that is new in the list."""
        known = {each.id for each in (*self.done, *self.pending)}
        (change.id,) = (
            id for id, row in (await self.list_changes()).items() if row["state"] == "done" and id not in known
        )
        self.commit(change)

    async def compare(self):
        for name in CONFIGS:
            status, text = await self.ask("GET", "/nacos/v1/cs/configs", dataId=name, group="G")
            assert (text if status == 200 else None) == self.served(name), name
        assert (await self.do("GET", "ns/instance", **ADDRESS))["weight"] == self.items["weight"]
        listed = {
            id: (row["user"], row["itemsCount"])
            for id, row in (await self.list_changes()).items()
            if row["state"] == "done"
        }
        assert listed == {each.id: (each.user, len(each.after)) for each in self.done}

    # --- ways to make a change

    async def write(self, change, terms, method, path, body=None, **fields):
        answer = await self.do(method, path, body, changeMessage="deploy", **terms, **fields)
        if terms:
            change.id = answer["changeId"]
            self.pending.append(change)
        elif path == "change/rollout":
            change.id = answer["changeId"]
            await self.settle_rollout(change)
        else:
            await self.commit_newest(change)

    async def set_value(self, name, terms):
        change = self.propose({name: self.new_text()})
        await self.write(
            change, terms, "POST", "cs/value", name=name, value=change.after[name], secret=name == "secret"
        )

    async def change_value(self, terms):
        await self.set_value(self.random.choice(VALUES), terms)

    async def publish(self, terms):
        name = self.random.choice(CONFIGS)
        change = self.propose({name: self.new_content(name)})
        fields = {"dataId": name, "content": change.after[name], "values": str(name in "ab").lower()}
        await self.write(change, terms, "POST", "cs/config", **PLACE, **fields)

    async def remove(self, terms):
        if self.items.get(name := self.random.choice(CONFIGS)):
            await self.write(self.propose({name: None}), terms, "DELETE", "cs/config", **PLACE, dataId=name)

    async def import_archive(self, terms):
        change = self.propose({name: self.new_content(name) for name in "cd"})
        body = upload_of(change.after)
        await self.write(change, terms, "POST", "cs/config/import", body, namespaceId="public", policy="OVERWRITE")

    async def apply(self, terms, path="cs/apply"):
        published, removed = self.random.sample(CONFIGS, 2)
        value = self.random.choice(VALUES)
        after = {published: self.new_content(published), value: self.new_text()}
        change = self.propose(after | ({removed: None} if self.items.get(removed) else {}))

        async def read(name):
            found = self.items.get(name) and await self.do(
                "GET", "/nacos/v3/console/cs/config/version", **PLACE, dataId=name
            )
            return PLACE | {"dataId": name, "revision": found["revision"] if found else ""}

        attributes = {"values": str(published in "ab").lower()}
        body = {
            "publish": [await read(published) | {"content": after[published], "attributes": attributes}],
            "remove": [await read(removed)] if removed in change.after else [],
            "values": [{"name": value, "revision": None, "value": after[value]}],
        }
        if path == "change/rollout":
            body["plan"] = {"steps": "50", "pauseSeconds": 1}
        await self.write(change, terms, "POST", path, json.dumps(body).encode())

    async def roll_out(self, terms):
        await self.apply(terms, "change/rollout")

    async def settle_rollout(self, change):
        """Abort a rollout, or let it finish. It has no clients, so a person must allow each step."""
        if self.random.random() < 0.3:
            await self.do("POST", "change/undo", id=change.id)
            self.counts["aborted"] += 1
            return
        if self.random.random() < 0.3:
            await self.disturb()
        with trio.move_on_after(200):
            while (row := (await self.do("GET", "change", id=change.id))["change"])["isOpen"]:
                if row["state"] == "waiting":
                    (own,) = (it for it in await self.do("GET", "cs/rollout/list") if it["changeId"] == change.id)
                    await self.do("POST", "cs/rollout/continue", **PLACE, dataId=own["dataId"])
                await trio.sleep(2)
        assert row["state"] == "done", row
        self.counts["rolled out"] += 1
        self.commit(change)

    async def make(self):
        clock, choices = self.fleet.nodes[self.fleet.leader].log_clock, [{}, {}, {"review": "open"}]
        if clock() - clock.schedule_ms() < 1000:  # after a leap forward, schedules wait for ten minutes
            choices.append({"review": "scheduled", "reviewAt": clock() + 3000})
        terms = self.random.choice(choices)
        ways = [self.change_value, self.publish, self.remove, self.import_archive, self.apply, self.roll_out]
        count = len(self.pending)
        await self.random.choice(ways)(terms)
        if "reviewAt" in terms and len(self.pending) > count:
            await trio.sleep(5)
            await self.conclude(self.pending.pop(), "scheduled", must_apply=True)
        elif len(self.pending) > count:
            self.pending[-1].done_count = len(self.done)

    async def approve(self):
        if self.pending:
            change = self.pending.pop(self.random.randrange(len(self.pending)))
            row = (await self.do("GET", "change", id=change.id))["change"]
            await self.ask("POST", "review/request/approve", user="bob", id=row["requestId"], revision=1)
            await self.conclude(change, "approved", must_apply=change.done_count == len(self.done))

    async def conclude(self, change, way, must_apply):
        """Check the outcome of a request. A change of a value that it only uses may outdate it too."""
        row = (await self.do("GET", "change", id=change.id))["change"]
        if row["state"] == "open":
            assert not must_apply, row
            await self.do("POST", "review/request/withdraw", id=row["requestId"], revision=1)
            self.counts["outdated"] += 1
            return
        assert change.before == {name: self.items.get(name) for name in change.before}, "it was outdated"
        self.counts[way] += 1
        if row["state"] == "done":
            self.commit(change)
        else:
            await self.settle_rollout(change)

    async def publish_twice_at_once(self):
        """The same message in the same millisecond does not make two actions one."""
        changes = {name: self.propose({name: self.new_content(name)}) for name in "cd"}
        async with trio.open_nursery() as nursery:
            for name, each in changes.items():
                fields = PLACE | {"dataId": name, "content": each.after[name], "changeMessage": "deploy"}
                nursery.start_soon(lambda fields=fields: self.do("POST", "cs/config", **fields))
        known = {each.id for each in self.done}
        for id, row in reversed((await self.list_changes()).items()):
            if row["state"] == "done" and id not in known:
                (change := changes.pop(row["items"][0]["name"])).id = id
                self.commit(change)
        assert not changes

    async def change_instance(self):
        self.number += 1
        change = self.propose({"weight": float(self.number)})
        await self.do("PUT", "ns/instance", **ADDRESS, weight=self.number)
        await self.commit_newest(change)

    async def undo(self, change=None):
        """Take a change back, which works exactly if its items are as it has left them."""
        change = change or self.random.choice(self.done[len(VALUES) :][-6:] or [None])
        if change is None:
            return None
        works = all(self.items.get(name) == text for name, text in change.after.items())
        obstacle = (await self.do("GET", "change", id=change.id))["obstacle"]
        tried, _ = await self.ask("POST", "change/undo", id=change.id, dryRun="true")
        status, text = await self.ask("POST", "change/undo", user="bob", id=change.id)
        assert (obstacle is None, tried, status) == (works, *[200 if works else 409] * 2), (change, text)
        self.counts["undone" if works else "not undone"] += 1
        if works:
            self.commit(Change(change.after, change.before, json.loads(text)["data"]["changeId"], "bob"))
        return works

    async def undo_in_reverse_order(self):
        for change in self.done[len(VALUES) :][:-4:-1]:
            assert await self.undo(change)

    async def disturb(self):
        nodes = self.fleet.nodes
        if self.random.random() < 0.5:
            nodes.kill(leader := self.fleet.leader)
            await trio.sleep(3)
            await nodes.start(leader)
            self.counts["lost leader"] += 1
        else:
            shift_ms = nodes[self.fleet.leader].state_machine[LogTime].shift_ms
            step_ms = self.random.choice([-600_000, -600_000, 600_000])
            for machine in nodes.machines.values():
                machine.wall_offset_ms += step_ms
            await trio.sleep(40)
            self.counts["corrected clock"] += nodes[self.fleet.leader].state_machine[LogTime].shift_ms != shift_ms
        await trio.sleep(3)

    async def step(self):
        weights = {self.make: 10, self.approve: 3, self.undo: 4, self.undo_in_reverse_order: 1, self.disturb: 0.5}
        weights |= {self.publish_twice_at_once: 1, self.change_instance: 1}
        await self.random.choices(list(weights), list(weights.values()))[0]()
        await self.compare()


def run_world(seed, steps_count):
    counts = Counter()

    async def run(nodes):
        async with trio.open_nursery() as nursery:
            world = World(Fleet(nodes, nursery), seed)
            await trio.sleep(1)
            await world.begin()
            for _ in range(steps_count):
                await world.step()
            await trio.sleep(1)
            digests = [nodes[name].state_machine.freeze().digests() for name in NAMES]
            assert digests[0] == digests[1] == digests[2]
            counts.update(world.counts)
            nursery.cancel_scope.cancel()

    play(run, {"auth": "on", "admin_password": PASSWORD}, seed)
    return counts


@pytest.mark.thorough
@pytest.mark.parametrize("seed", sweeps.part(1, (3, 4, 7)))
def test_changes_follow_the_reference(seed):
    counts = run_world(seed, 60)
    assert all(counts[each] for each in ("undone", "rolled out", "scheduled", "corrected clock", "lost leader")), counts
