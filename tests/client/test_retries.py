"""A write whose response is lost is sent again, applied once, and gets its first result."""

from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import httpx
import pytest

import nacos_core
from nacos_core.features.changes.review.api import envelopes
from nacos_core.features.cluster.members.api import state
from nacos_core.replication import applied_requests
from nacos_core.replication.versions import VERSION
from nacos_core.server import grpc_endpoint
from nacos_core.server.retries import Retries
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.lossy_proxy import LossyProxy
from support.patience import PATIENCE_S

LOGIN = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
CONFIG = "/nacos/v3/admin/cs/config"


@contextmanager
def through_proxy(find_node, **options):
    with (
        LossyProxy(find_node) as proxy,
        nacos_core.connect(
            proxy.address, grpc_port_offset=proxy.grpc_port_offset, request_timeout_seconds=PATIENCE_S, **options
        ) as client,
    ):
        yield proxy, client


def apply_folder(client, folder):
    (folder / "configs").mkdir()
    (folder / "configs" / "b.yaml").write_text("b: 1\n")
    return client.config.apply(folder)


WRITES = {
    "set": lambda client, _: client.config.set("a.yaml", "pool: 2\nlevel: 1\n"),
    "unset": lambda client, _: client.config.unset("a.yaml"),
    "key": lambda client, _: client.keys.set("a.yaml", "pool", 2),
    "value": lambda client, _: client.values.set("v", "1"),
    "apply": apply_folder,
    "undo": lambda client, _: client.changes.undo("change-1"),
    "steps": lambda client, _: client.config.set("a.yaml", "pool: 2\nlevel: 1\n", steps=[50, 100]),
    "schedule": lambda client, _: client.config.set("b", "1", at=datetime.now(UTC) + timedelta(days=1)),
    "gray": lambda client, _: client.gray.start("a.yaml", "pool: 2\nlevel: 1\n", percent=5),
}


@pytest.mark.parametrize("is_reply_kept", [True, False])
@pytest.mark.parametrize("name", WRITES)
def test_retry_names_the_one_change_of_its_first_attempt(name, is_reply_kept, tmp_path, monkeypatch):
    if not is_reply_kept:  # as after a restart of the member that has answered
        monkeypatch.setattr(Retries, "keep", lambda *_: None)
    with stopped.server() as server, through_proxy(lambda: server) as (proxy, client):
        client.config.set("a.yaml", "pool: 1\nlevel: 1\n")
        proxy.lose_next()
        made = WRITES[name](client, tmp_path)
        assert proxy.lost_count == 1
        listed = [(each.change_id, each.state) for each in client.changes.list()]
        assert listed == [(made.id, made.state), ("change-1", "done")]


@pytest.mark.parametrize("is_plain", [True, False])
def test_retried_publication_does_not_overwrite_a_later_one(is_plain):
    with stopped.server() as server, server.client() as other, through_proxy(lambda: server) as (proxy, client):
        md5 = client.config.publish("a", "1")
        proxy.lose_next(lambda: other.config.publish("a", "later"))
        client.config.publish("a", "2", cas_md5="" if is_plain else md5)
        assert other.config.get("a").content == "later"
        proxy.lose_next(lambda: other.config.publish("a", "latest"))
        client.config.remove("a")
        assert (proxy.lost_count, other.config.get("a").content) == (2, "latest")


@pytest.mark.parametrize("loses_member", [False, True])
def test_retry_at_another_member_gets_the_first_result(loses_member):
    with stopped.cluster() as cluster:
        members = [cluster.leader()]

        def turn_away():
            members.append((members[0] + 1) % 3)
            if loses_member:
                cluster.lose_leader()

        with through_proxy(lambda: cluster[members[-1]]) as (proxy, client):
            client.config.set("a.yaml", "pool: 1\nlevel: 1\n")
            proxy.lose_next(turn_away)
            made = client.keys.set("a.yaml", "pool", 2)
            assert (made.id, made.state) == (next(iter(client.changes.list())).change_id, "done")
            assert ("+pool: 2" in made.details.difference) != loses_member


def test_retry_gets_the_secret_of_a_token_or_says_that_it_is_lost(monkeypatch):
    server = stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD)
    with server as running, through_proxy(lambda: running, **LOGIN) as (proxy, client):
        proxy.lose_next()
        token = client.tokens.create("ci", role="ROLE_READ_ALL", days=1)
        with running.client(username="ci", password=token.access_token) as program:
            assert program.config.get("absent") is None
        monkeypatch.setattr(Retries, "keep", lambda *_: None)
        proxy.lose_next()
        with pytest.raises(nacos_core.OutcomeUnknown, match="was applied, but no member has its answer"):
            client.tokens.create("other", role="ROLE_READ_ALL", days=1)
        assert proxy.lost_count == 2


@pytest.mark.parametrize("name", ["set", "key"])
def test_nothing_is_retried_until_the_upgrade_is_finished(name, tmp_path, monkeypatch):
    for module in (state, grpc_endpoint, envelopes):
        monkeypatch.setattr(module, "CHECKS_IN_THE_LOG", VERSION + 1)
    with stopped.server() as server, server.client() as other, through_proxy(lambda: server) as (proxy, client):
        client.config.set("a.yaml", "pool: 1\nlevel: 1\n")
        proxy.lose_next(lambda: other.config.publish("a.yaml", "pool: 3\n"))
        with pytest.raises(nacos_core.OutcomeUnknown):
            WRITES[name](client, tmp_path)
        assert other.config.get("a.yaml").content == "pool: 3\n"


def publish(server, content, id):
    form = {"dataId": "a", "groupName": "G", "content": content}
    headers = {"Nacos-Request-Id": id, "Nacos-Receipt": "1000"}
    return httpx.post(server.url.removesuffix("/nacos") + CONFIG, data=form, headers=headers).json()["change"]["id"]


def test_other_request_with_the_same_id_is_applied():
    with stopped.server() as server:
        assert [publish(server, content, "same") for content in "121"] == ["change-1", "change-2", "change-1"]


def test_repeated_publication_without_a_receipt_is_applied_once():
    with stopped.server() as server, server.client() as client:
        for id in "121":
            form = {"dataId": "a", "group": "DEFAULT_GROUP", "content": id}
            url = f"http://{server.address}/nacos/v1/cs/configs"
            assert httpx.post(url, data=form, headers={"Nacos-Request-Id": id}).text == "true"
        assert client.config.get("a").content == "2"


@pytest.mark.parametrize("is_reply_kept", [True, False])
@pytest.mark.parametrize(
    ("path", "request_"),
    [
        ("config/key?dataId=a.yaml&groupName=DEFAULT_GROUP", {"json": {"edits": [{"key": "a", "value": "1"}]}}),
        ("value", {"data": {"name": "v", "value": "1"}}),
    ],
)
def test_retry_of_a_write_without_an_effect_keeps_a_later_change(path, request_, is_reply_kept, monkeypatch):
    if not is_reply_kept:
        monkeypatch.setattr(Retries, "keep", lambda *_: None)
    with stopped.server() as server, server.client() as client:
        url, answers = f"http://{server.address}/nacos/v3/admin/cs/{path}", []
        for text in "12":
            client.config.set("a.yaml", f"a: {text}\n")
            client.values.set("v", text)
            answers.append(httpx.post(url, headers={"Nacos-Request-Id": "same"}, **request_).json())
        assert (answers[0]["code"], answers[1]) == (0, answers[0])
        assert (client.config.get("a.yaml").content, client.values.reveal("v")) == ("a: 2\n", "2")


def test_only_the_latest_requests_are_remembered(monkeypatch):
    monkeypatch.setattr(applied_requests, "REQUESTS_COUNT_MAX", 2)
    with stopped.server() as server:
        assert [publish(server, each, each) for each in "123231"] == [f"change-{each}" for each in "123234"]
        server.advance(seconds=applied_requests.REQUESTS_KEPT_MS / 1000 + 1)
        assert [publish(server, each, each) for each in "41"] == ["change-5", "change-6"]
