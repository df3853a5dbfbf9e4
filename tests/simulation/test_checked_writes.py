"""Writers, schemas, schedules and retries race against a lagging follower and a change of the leader.

The verdict comes from the committed history: it must have no write that its checks would have refused at that place.
"""

import json
import random
from collections import Counter
from contextlib import suppress
from itertools import count, pairwise
from typing import Any

import pytest
import trio

from nacos_core.consensus.peers.addresses import PeerAddress
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.config.tasks.verdicts import Verdicts
from nacos_core.formats.validation.schema import ValidationResult
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.formats.validation.schema_protocol import list_arguments
from simulation.nodes.machine import CLIENT_PORT
from simulation.nodes.network import SimulatedNetwork
from support.distro_nodes import NAMES, Nodes, play
from support.rollout_fleet import call_http

V1 = "/nacos/v1/cs/configs"
CONFIG = "/nacos/v3/admin/cs/config"
FORECAST = "/nacos/v3/console/forecast/admin/cs/config"
SCHEMA = json.dumps({"properties": {"pool": {"minimum": 0}}})
SECONDS = 4
LOST = (0, "")


class Race:
    """Each content has a number of its own, so the history shows which request has written it."""

    def __init__(self, nodes: Nodes, seed: int) -> None:
        self.nodes, self.rng, self.numbers = nodes, random.Random(seed), count(1)
        self.seen: dict[int, int] = {}
        """By the number of a write with `Nacos-Seen`: the number of the content that its sender has seen."""
        self.answers: dict[int, set[str]] = {}
        """By the number of a write with a request id: the changes that its attempts were told."""
        self.events = Counter[str]()

    async def send(self, path: str, form: dict, method="POST", patience_s=3.0, **headers: object) -> tuple[int, str]:
        """Send a request to any member."""
        lines = "".join(f"Nacos-{name.replace('_', '-')}: {text}\r\n" for name, text in headers.items())
        address = PeerAddress(self.rng.choice(NAMES), CLIENT_PORT)
        with suppress(OSError, trio.BrokenResourceError), trio.move_on_after(patience_s):
            async with (await SimulatedNetwork(self.nodes.wiring, "client").dial(address)).stream as stream:
                return await call_http(stream, method, path, {"group": "G", "groupName": "G"} | form, lines)
        return LOST

    def build(self, data_id: str, sign: int = 1) -> tuple[int, dict]:
        number = sign * next(self.numbers)
        return number, {"dataId": data_id, "content": json.dumps({"pool": number})}

    async def violate(self) -> None:
        """A client of Nacos, in batches or with an attribute."""
        more = self.rng.choice(({}, {"desc": "not plain"}))
        status, _ = await self.send(V1, self.build("schema.json", -1)[1] | more)
        self.events[f"violation {status}"] += 1

    async def switch_schema(self) -> None:
        for schema in (SCHEMA, ""):
            status, _ = await self.send(CONFIG, self.build("schema.json")[1] | {"schema": schema}, receipt=1000)
            self.events[f"schema {status}"] += 1
            await trio.sleep(self.rng.uniform(0, 0.3))

    async def write_as_seen(self) -> None:
        number, form = self.build("seen.json")
        before = await self.send(CONFIG, form, "GET", confirm="true")
        status, forecast = await self.send(FORECAST, form)
        if status == before[0] == 200 and await self.send(CONFIG, form, "GET", confirm="true") == before:
            self.seen[number] = json.loads(json.loads(before[1])["data"]["content"])["pool"]
            status, _ = await self.send(CONFIG, form, seen=json.loads(forecast)["data"]["seen"])
            self.events[f"seen {status}"] += 1

    async def retry(self) -> None:
        """Give the first attempts up after a moment, and send two more at once."""
        number, form = self.build("retried.json")

        async def attempt(patience_s: float) -> None:
            status, text = await self.send(CONFIG, form, patience_s=patience_s, receipt=1000, request_id=number)
            self.events[f"retry {status}"] += 1
            if status == 200:
                self.answers.setdefault(number, set()).add(json.loads(text)["change"]["id"])

        await attempt(self.rng.uniform(0.002, 0.02))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(attempt, 3)
            nursery.start_soon(attempt, 3)

    async def schedule_beside_a_write(self) -> None:
        """Without a confirmation, the write must not outdate the schedule."""
        data_id = f"planned-{next(self.numbers)}.json"
        at_ms = self.nodes.machines[NAMES[0]].wall_ms() + 3_600_000
        terms = {"review": "scheduled", "reviewAt": at_ms, "changeMessage": "later"}

        async def write() -> None:
            await trio.sleep(self.rng.uniform(0, 0.02))
            status, _ = await self.send(CONFIG, self.build(data_id)[1], receipt=1000)
            self.events[f"beside {status}"] += 1

        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.send, CONFIG, self.build(data_id)[1] | terms)
            nursery.start_soon(write)

    async def disturb(self) -> None:
        nodes = self.nodes
        leader = next(name for name in NAMES if nodes[name].raft.is_leader)
        follower = self.rng.choice([name for name in NAMES if name != leader])
        nodes.wiring.slow(leader, follower, 0.15)
        await trio.sleep(self.rng.uniform(0.3, 0.5) * SECONDS)
        nodes.kill(leader)
        await trio.sleep(1)
        nodes.wiring.remove_faults()
        await nodes.start(leader)

    async def repeat(self, action, pause_s: float, until: float) -> None:
        while trio.current_time() < until:
            await action()
            await trio.sleep(self.rng.uniform(0, 2 * pause_s))

    async def run(self) -> None:
        await self.nodes[NAMES[0]].config.publish("seen.json", '{"pool": 0}', group="G")
        until = trio.current_time() + SECONDS
        actions = [(self.violate, 0.05)] * 3 + [(self.write_as_seen, 0.02)] * 3 + [(self.retry, 0.05)] * 2
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.disturb)
            for action, pause_s in (*actions, (self.switch_schema, 0), (self.schedule_beside_a_write, 0.05)):
                nursery.start_soon(self.repeat, action, pause_s, until)
        await trio.sleep(3)

    def read(self, name: str, data_id: str) -> list[tuple[int, str, str]]:
        """Return number, schema and change of each version, the oldest first."""
        events = self.nodes[name].hub.configs.history("public", "G", data_id, 0, 10_000)[1]
        return [(json.loads(it.updated.content)["pool"], it.updated.schema, f"change-{it.id}") for it in events[::-1]]


@pytest.fixture(autouse=True)
def _validate_in_simulated_time(monkeypatch: pytest.MonkeyPatch) -> None:
    async def ask(verdicts: Verdicts, process: object, check: Any) -> tuple[ValidationResult, str]:
        await trio.sleep(0.005)
        verdict, why = find_verdict(*list_arguments(check.subject))
        return ValidationResult(verdict), why

    monkeypatch.setattr(Verdicts, "_ask", ask)


@pytest.mark.parametrize("seed", [1, *(pytest.param(each, marks=pytest.mark.slow) for each in range(2, 21))])
def test_no_committed_write_would_have_been_refused_by_its_checks(seed: int) -> None:
    async def story(nodes: Nodes) -> None:
        race = Race(nodes, seed)
        await race.run()
        for name in NAMES:
            assert [each for each in race.read(name, "schema.json") if each[0] < 0 and each[1]] == []
            numbers = [number for number, *_ in race.read(name, "seen.json")]
            assert [each for each in pairwise(numbers) if race.seen[each[1]] != each[0]] == []
            retried = race.read(name, "retried.json")
            assert len({number for number, *_ in retried}) == len(retried)
            assert race.answers.items() <= {number: {id} for number, _, id in retried}.items()
            reviews = nodes[name].state_machine[Reviews]
            assert [each.id for each in reviews if reviews.is_stale(each)] == []
            assert nodes[name].state_machine.failures_count == 0
        kinds = ("violation 200", "violation 400", "schema 200", "seen 200", "seen 409", "retry 0", "retry 200")
        assert all(race.events[each] for each in (*kinds, "beside 200", "beside 400")), race.events

    play(story, seed=seed)
