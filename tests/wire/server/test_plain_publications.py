"""Plain publications over gRPC go to the log in batches, with the same commands, checks and answers as one by one."""

from __future__ import annotations

import itertools
from contextlib import asynccontextmanager
from functools import partial

import pytest
import trio

from nacos_core import Settings
from nacos_core.consensus.raft.replica import Replica
from nacos_core.features.memory import feature as memory
from nacos_core.features.replicas.tasks.versions import Versions
from nacos_core.node import run_node
from nacos_core.node.features import FEATURES
from nacos_core.node.runtime import Runtime
from nacos_core.server.feature import Feature
from nacos_core.server.writes import Step
from nacos_core.system.memory import STORED_SHARE
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import CONFIG, Team
from wire.client import GrpcConnection

ONE_BY_ONE = Feature(steps=lambda host: [Step("validation", lambda write: True)])
"""A step that cannot check batches."""
JAVA = {"type": "text", "encryptedDataKey": "", "tag": None, "appName": "", "betaIps": ""}

PLAIN = [
    {},
    {"requestId": 'r"1', "content": ' \n中 "\\\u0001😀'},
    {"dataId": "a.YML"},
    {"dataId": "a:b.json", "tenant": " dev "},
    {"dataId": "json", "tag": "", "casMd5": None},
    {"dataId": "described", "content": "x" * 300},
    {"dataId": "described", "additionMap": JAVA},
    {"dataId": "described", "additionMap": JAVA | {"type": "yaml"}},
    {"dataId": "described", "additionMap": {"type": "text", "grayName": None}},
    {"additionMap": {"type": "yml"}},
]
UNUSUAL = [
    *({"dataId": each} for each in ("", ".", "..", "a b", "配置", "a" * 300, None, 5)),
    *({"group": each} for each in ("", "c:", "..", None)),
    *({"content": each} for each in ("", " \n", "\u3000", "\x1c", None, 5, "x" * 70_000)),
    *({"additionMap": each} for each in ({"desc": ""}, {"desc": "d"}, {"type": "YAML"}, {"type": ""}, {"a": 1})),
    {"tenant": "a b"},
    {"casMd5": "0" * 32},
    {"additionMap": {"createOnly": "true"}},
    {"dataId": "template"},
    {"dataId": "cipher-a"},
    {"dataId": "secret.properties", "content": "password=******"},
    {"tag": "canary"},
    {"dataId": "beside-a-gray-release"},
]


class Log:
    """Sees the entries that Raft gets."""

    def __init__(self, monkeypatch):
        self.single, self.batched = [], []
        propose, propose_all = Replica.propose, Replica.propose_all

        def watch_single(replica, entry, *more):
            self.single.append(entry)
            propose(replica, entry, *more)

        def watch_batch(replica, entries, *more):
            self.batched += entries
            propose_all(replica, entries, *more)

        monkeypatch.setattr(Replica, "propose", watch_single)
        monkeypatch.setattr(Replica, "propose_all", watch_batch)

    def take(self):
        taken = self.batched, [each for each in self.single if b"publish" in each[:24]]
        self.single, self.batched = [], []
        return taken


@pytest.fixture
def log(monkeypatch):
    return Log(monkeypatch)


@asynccontextmanager
async def open_connected(*features, **settings):
    runtime = Runtime(features=(*FEATURES, *features))
    async with run_node(Settings(data=None, port=0, **settings), runtime=runtime) as node:
        with await in_thread(GrpcConnection, node.grpc_port) as connection:
            await in_thread(connection.set_up)
            yield node, connection


async def in_thread(call, *arguments, **fields):
    return await trio.to_thread.run_sync(partial(call, *arguments, **fields))


def body(**fields):
    return {"dataId": "a", "group": "G", "content": "a=1"} | fields


async def publish(connection, headers=None, **fields):
    return await in_thread(connection.call, "ConfigPublishRequest", body(**fields), headers)


async def play(log, *features):
    """Return the answer to each request, its batched entries, and its single ones."""
    async with open_connected(*features) as (node, connection):
        await publish(connection, dataId="described", additionMap={"desc": "d", "use": "u", "effect": "e"})
        await publish(connection, dataId="cipher-a", additionMap={"encryptedDataKey": "key"})
        await publish(connection, dataId="secret.properties", content="password=correct-horse")
        await publish(connection, dataId="template", additionMap={"values": "true"})
        assert node.hub.configs.get("public", "G", "template").values
        log.take()
        return [(await publish(connection, **each), *log.take()) for each in PLAIN + UNUSUAL]


async def test_batches_have_the_commands_and_answers_of_the_handler(log):
    found, expected = await play(log), await play(log, ONE_BY_ONE)
    for fields, (answer, batched, single), (wanted, none, entries) in zip(
        PLAIN + UNUSUAL, found, expected, strict=True
    ):
        assert (answer, batched + single, none) == (wanted, entries, []), fields
        assert bool(batched) == (fields in PLAIN), fields


async def test_each_request_of_a_batch_gets_its_own_answer(log):
    def publish_together(connection):
        bodies = [body(dataId=f"c{n}", requestId=str(n), content="x" * (200 if n % 3 else 5)) for n in range(90)]
        calls = [connection.start("ConfigPublishRequest", each) for each in bodies]
        return [connection.finish(each).body for each in calls]

    async with open_connected(config_quota=True, config_quota_bytes=100) as (node, connection):
        answers = await in_thread(publish_together, connection)
        assert [(each["requestId"], each["success"]) for each in answers] == [(str(n), not n % 3) for n in range(90)]
        assert (node.hub.configs.count(), len(log.batched)) == (30, 90)


async def test_rights_review_and_audit_hold_for_batches(log):
    async with open_connected(auth=True, admin_password=ADMINISTRATOR_PASSWORD) as (node, connection):
        team = await in_thread(Team, node.http_port)
        reader = await in_thread(team.add, "eve", all="r")
        ann = {"accessToken": team.ann.token}
        review = ann | {"Nacos-Review": "review=open&changeMessage=why"}
        refused = [
            await publish(connection),
            await publish(connection, {"accessToken": reader.token}),
            await publish(connection, ann, tenant="prod"),
            await publish(connection, review),
        ]
        assert [each.body["success"] for each in refused] == [False] * 4
        assert (log.batched, node.hub.configs.count()) == ([], 1)

        assert (await publish(connection, ann)).body["success"]
        assert len(log.batched) == 1
        assert (await in_thread(team.audited, "config.publish"))[-1] == ("ann", "public:G:config/a", "")
        shown = await in_thread(team.ann.do, "GET", CONFIG, groupName="G", dataId="a")
        assert shown["createUser"] == "ann"


async def test_batches_stay_within_the_memory(log, monkeypatch):
    monkeypatch.setattr(memory, "memory_bytes_max", lambda: 200 * 1024 * STORED_SHARE)
    async with open_connected() as (_, connection):
        answers = [await publish(connection, dataId=f"c{number}", content="x" * 20_000) for number in range(20)]
    assert [success for success, _ in itertools.groupby(each.body["success"] for each in answers)] == [True, False]
    assert log.batched


async def test_members_of_the_first_release_get_no_batches(log):
    async with open_connected() as (node, connection):
        await publish(connection, dataId="first")
        log.take()
        node._context.own(Versions)._has_older_member = True
        await publish(connection)
        assert [len(each) for each in log.take()] == [0, 1]
