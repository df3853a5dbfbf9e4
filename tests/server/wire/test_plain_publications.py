"""Plain publications go to the log in batches, with the same commands, checks and answers as one by one."""

import itertools
import re
from contextlib import asynccontextmanager
from functools import partial

import pytest
import trio

from nacos_core import Settings
from nacos_core.consensus.raft.replica import Replica
from nacos_core.features.cluster.memory import feature as memory
from nacos_core.node import run_node
from nacos_core.node.features import FEATURES
from nacos_core.node.runtime import Runtime
from nacos_core.replication.versions import VersionState
from nacos_core.server.feature import Feature
from nacos_core.server.steps import Step, always
from nacos_core.system.memory import SMALLEST_SHARE
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import CONFIG, Team
from support.wire.client import GrpcConnection, call_http

ONE_BY_ONE = Feature(steps=lambda host: [Step("validation", always, lambda writes: None)])
"""A step that concerns every write."""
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
    {"dataId": "beside-a-gray-release"},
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
    {"dataId": "gray"},
    {"dataId": "orphan"},
    {"tag": "canary"},
]

V1, V2, CONSOLE = "/nacos/v1/cs/configs", "/nacos/v2/cs/config", "/nacos/v3/console/cs/config"
PATHS = [V1, V2, CONFIG, CONSOLE]
PLAIN_OVER_HTTP = [
    {},
    {"content": ' \n中 "\\\u0001😀&a=+%'},
    {"dataId": "a.YML", "tenant": "", "type": "", "encryptedDataKey": ""},
    {"dataId": "a:b.json", "tenant": "dev"},
    {"group": None, "groupName": "H", "namespaceId": "dev"},
    {"dataId": "described", "content": "x" * 300},
    {"dataId": "described", "type": "text"},
    {"type": "yml", "accessToken": "unused"},
    {"dataId": "beside-a-gray-release"},
    {"headers": {"X-Forwarded-For": " 192.0.2.1, 192.0.2.2"}},
    {"headers": {"X-Real-IP": "x" * 1000}},
    {"group": None, "query": {"group": "G"}},
    {"content": "x" * 2000},  # over the quota
    {"content": "x" * 2000, "namespaceId": "dev"},
]
UNUSUAL_OVER_HTTP = [
    *({"dataId": each} for each in ("", ".", "..", "a b", "配置", "a" * 300, None)),
    *({"group": each} for each in ("", "c:", "..", None)),
    *({"content": each} for each in ("", " \n", "\u3000", "\x1c", None, "x" * 70_000)),
    *({"tenant": each} for each in ("a b", " dev ", "dev" + " " * 20_000)),
    *({name: ""} for name in ("desc", "appName", "tag", "review", "namespace")),
    *({"dataId": each} for each in ("template", "cipher-a", "gray", "orphan")),
    {"type": "YAML"},
    {"tenant": "", "namespaceId": "dev"},
    {"groupName": "H"},
    {"query": {"dataId": "b"}},
    {"encryptedDataKey": "key"},
    {"src_user": "ann", "srcUser": "ann"},
    {"changeMessage": "why"},
    {"casMd5": "0" * 32},
    {"headers": {"casMd5": "0" * 32}},
    {"headers": {"Nacos-Review": "review=open"}},
    {"headers": {"Origin": "http://other.example"}},
    {"dataId": "secret.properties", "content": "password=******"},
    {"method": "PUT"},
    {"headers": {"betaIps": "192.0.2.1"}},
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


async def post(node, path, method="POST", query=None, headers=None, **fields):
    """Return status, headers and body of the answer to a publication over HTTP, without its times."""
    form = {name: value for name, value in body(**fields).items() if value is not None}
    answer = await in_thread(call_http, node.http_port, method, path, query, form, headers)
    sent = [(name, value) for name, value in answer.headers.items() if name.lower() != "date"]
    return answer.status, sent, re.sub(r'"timestamp":"[^"]*"', "", answer.text)


async def play(log, path, requests, *features):
    """Return the answer to each request, its batched entries, and its single ones. Without a path, use gRPC."""
    async with open_connected(*features, config_quota=True, config_quota_bytes=1000) as (node, connection):
        await publish(connection, dataId="described", additionMap={"desc": "d", "use": "u", "effect": "e"})
        await publish(connection, dataId="cipher-a", additionMap={"encryptedDataKey": "key"})
        await publish(connection, dataId="secret.properties", content="password=correct-horse")
        await publish(connection, dataId="template", additionMap={"values": "true"})
        assert node.hub.configs.get("public", "G", "template").values
        await publish(connection, dataId="gray")
        for name in ("gray", "orphan"):
            await publish(connection, dataId=name, tag="canary")
        assert node.hub.configs.gray_count() == 2
        log.take()
        send = partial(post, node, path) if path else partial(publish, connection)
        return [(await send(**each), *log.take()) for each in requests]


@pytest.mark.thorough
@pytest.mark.parametrize("path", [None, *PATHS])
async def test_batches_have_the_commands_and_answers_of_the_handler(log, path):
    plain, unusual = (PLAIN_OVER_HTTP, UNUSUAL_OVER_HTTP) if path else (PLAIN, UNUSUAL)
    requests = plain + unusual
    found, expected = await play(log, path, requests), await play(log, path, requests, ONE_BY_ONE)
    for fields, (answer, batched, single), (wanted, none, entries) in zip(requests, found, expected, strict=True):
        assert (answer, batched + single, none) == (wanted, entries, []), fields
        assert bool(batched) == (fields in plain), fields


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
        log.take()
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


@pytest.mark.thorough
@pytest.mark.parametrize("auth", [True, "console"])
async def test_rights_review_and_audit_hold_for_batches_over_http(log, auth):
    async with open_connected(auth=auth, admin_password=ADMINISTRATOR_PASSWORD) as (node, _):
        team = await in_thread(Team, node.http_port)
        reader = await in_thread(team.add, "eve", all="r")
        for path in PATHS:
            log.take()
            is_open = auth == "console" and path == V1
            refused = [
                await post(node, path, accessToken=team.ann.token, tenant="prod"),
                *([] if is_open else [await post(node, path), await post(node, path, accessToken=reader.token)]),
            ]
            assert ({status for status, _, _ in refused}, log.batched) == ({403}, []), path

            name = f"by-{PATHS.index(path)}"
            assert (await post(node, path, dataId=name, accessToken=team.ann.token))[0] == 200
            assert len(log.batched) == 1
            audited = await in_thread(team.audited, "config.publish")
            assert (("ann", f"public:G:config/{name}", "") in audited) != is_open
            shown = await in_thread(team.ann.do, "GET", CONFIG, groupName="G", dataId=name)
            assert shown["createUser"] == (None if is_open else "ann")


async def test_retired_route_takes_no_batches(log):
    async with open_connected(api_compatibility_client=False) as (node, _):
        assert [(await post(node, path))[0] for path in (V1, V2)] == [410, 200]
        assert len(log.batched) == 1


async def test_metric_counts_the_publications_of_batches():
    async with open_connected() as (node, _):
        for fields in ({}, {"desc": "d"}, {"dataId": "b"}):
            await post(node, V1, **fields)
        metrics = await in_thread(call_http, node.http_port, "GET", "/nacos/actuator/prometheus")
        assert re.search(r"(?m)^nacos_core_batched_publications_total 2(\.0)?$", metrics.text)


async def test_batches_stay_within_the_memory(log, monkeypatch):
    monkeypatch.setattr(memory, "memory_bytes_max", lambda: 200 * 1024 * SMALLEST_SHARE)
    async with open_connected() as (_, connection):
        answers = [await publish(connection, dataId=f"c{number}", content="x" * 20_000) for number in range(20)]
    assert [success for success, _ in itertools.groupby(each.body["success"] for each in answers)] == [True, False]
    assert log.batched


async def test_node_under_older_rules_raises_its_version_before_a_batch():
    async with open_connected() as (node, connection):
        await publish(connection, dataId="first")
        state = node.state_machine[VersionState]
        own, state.used = state.used, 0
        assert (await publish(connection)).body["success"]
        assert state.used == own
