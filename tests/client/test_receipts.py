"""The server says what a write did: the id of its change, its state and its warnings."""

import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import httpx
import pytest

import nacos_core
from nacos_core.client.connection import Connection
from nacos_core.consensus.raft.pending_writes import PendingWrites
from support import stopped
from support.commands import record_urls
from support.patience import PATIENCE_S
from support.ports import closed_address

BROKEN = "a: [1"


def tomorrow():
    return datetime.now(UTC) + timedelta(days=1)


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


@pytest.fixture
def http_client(server):
    offset = int(closed_address().rpartition(":")[2]) - server.port
    with nacos_core.connect(server.url, grpc_port_offset=offset, request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


@pytest.fixture(params=["client", "http_client"])
def any_client(request):
    return request.getfixturevalue(request.param)


def test_each_write_names_the_change_that_the_list_shows(any_client, tmp_path):
    config, gray, archive = any_client.config, any_client.gray, tmp_path / "all.zip"
    made = [config.set("a", "1"), config.set("a", "2"), config.set("b", "1")]
    config.export_archive(archive)
    made += [
        config.roll_back("a", made[1]),
        gray.start("a", "3", percent=5),
        gray.promote("a"),
        gray.start("a", "4", percent=5),
        gray.stop("a"),
        gray.start("b", "4", percent=5),
        config.unset("b"),
        config.import_archive(archive, policy="overwrite"),
        any_client.values.set("v", "1"),
    ]
    made.append(any_client.changes.undo(made[-1]))
    listed = [(each.change_id, each.state) for each in any_client.changes.list()]
    assert [(each.id, each.state) for each in reversed(made)] == listed


def test_write_without_an_effect_is_unchanged(any_client, tmp_path):
    config, archive = any_client.config, tmp_path / "all.zip"
    first = config.set("a", "1")
    config.export_archive(archive)
    any_client.gray.start("g", "2", percent=5)
    any_client.values.set("v", "1")
    results = [
        config.set("a", "1"),
        config.set("a", "1", message="again"),
        config.unset("absent"),
        config.roll_back("a", first),
        config.import_archive(archive, policy="overwrite"),
        any_client.gray.start("g", "2", percent=5),
        any_client.changes.undo(config.set("a", "1")),
        config.set("a", "1", at=tomorrow()),
        config.set("a", "1", steps=[50]),
        config.unset("absent", at=tomorrow()),
        any_client.values.set("v", "1", at=tomorrow()),
        any_client.values.set("v", "1", steps=[50]),
    ]
    assert [(each.id, each.state) for each in results] == [("", "unchanged")] * len(results)
    assert len(list(any_client.changes.list())) == 3
    assert config.set("a", "1", description="new").state == "done"


def test_concurrent_writers_at_all_members_get_only_their_own_ids():
    def write(number):
        with cluster[number % 3].client(request_timeout_seconds=PATIENCE_S) as client:
            return [(f"{number}/{at}", client.config.set("a", str(at), message=f"{number}/{at}")) for at in range(10)]

    with stopped.cluster() as cluster, ThreadPoolExecutor(6) as threads:
        results = [each for part in threads.map(write, range(6)) for each in part]
        with cluster.client() as client:
            listed = {each.message: each.change_id for each in client.changes.list()}
    assert {message: change.id for message, change in results if change.state != "unchanged"} == listed


def test_write_that_arrives_in_a_snapshot_has_no_id(client, monkeypatch):
    monkeypatch.setattr(PendingWrites, "notify_observer", lambda self, sequence: None)
    change = client.config.set("a", "1")
    assert (change.id, change.state) == ("", "done")


@pytest.mark.confirms("ends-change")
def test_set_is_one_request_with_all_its_warnings(server, client, monkeypatch):
    client.config.set("a.yaml", "a: 1")
    client.gray.start("a.yaml", "a: 2", percent=5)
    planned = client.config.set("a.yaml", "a: 3", at=tomorrow())
    urls, types, call = record_urls(monkeypatch), [], Connection.call
    monkeypatch.setattr(Connection, "call", lambda self, *it, **named: types.append(it[0]) or call(self, *it, **named))
    change = client.config.set("a.yaml", "a: 4")
    assert (urls, [each for each in types if "Check" not in each]) == ([], ["ConfigPublishRequest"])
    for words, warning in zip([f"{planned.id} is scheduled", "gray release"], change.warnings, strict=True):
        assert words in warning


def test_frozen_program_is_not_started_to_check_a_content(client, monkeypatch, tmp_path):
    monkeypatch.setattr(sys, "frozen", True, raising=False)
    with pytest.raises(nacos_core.Objected, match="not valid yaml"):  # the node checks it
        client.config.set("a.yaml", "a: [\n" + "#\n" * 5000)
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/b.yaml").write_text("b: [\n" + "#\n" * 5000)
    assert "content is not yaml" in client.config.plan(tmp_path).errors[0]


def test_only_a_request_that_asks_gets_a_receipt(server):
    def publish(content, headers):
        form = {"dataId": "a.yaml", "group": "G", "content": content}
        return httpx.post(f"http://{server.address}/nacos/v1/cs/configs", data=form, headers=headers).json()

    assert publish(BROKEN, {}) is True
    receipt = publish("a: 1", {"Nacos-Receipt": "0"})["change"]
    assert (receipt["id"], receipt["state"]) == ("change-2", "done")


def test_receipt_confirms_no_guess_to_a_user_who_may_only_write():
    with stopped.server(auth=True) as server, server.client() as admin:
        admin.users.create("writer", "Password-2")
        admin.roles.grant("writers", "writer")
        admin.permissions.grant("writers", "public:*:*", "w")
        admin.config.set("a", "secret")
        admin.gray.start("a", "other", percent=5)
        with server.client(username="writer", password="Password-2") as writer:
            results = [writer.config.set("a", guess) for guess in ("secret", "wrong")]
    assert [(each.id, each.state, each.warnings) for each in results] == [("", "done", ())] * 2


@pytest.mark.parametrize("terms", [{}, {"steps": [50]}, {"at": tomorrow()}])
def test_failed_condition_names_the_change_or_the_removal(client, terms):
    md5 = client.config.set("a", "1", cas_md5="1" * 32).details
    for write in (lambda: client.config.set("a", "2"), lambda: client.config.unset("a")):
        other = write()
        with pytest.raises(nacos_core.CasMismatch, match=f"by {other.id}$"):
            client.config.set("a", "3", cas_md5=md5, **terms)
    with pytest.raises(nacos_core.CasMismatch, match="was removed"):
        client.config.publish("a", "again", cas_md5=md5)
    assert client.config.get("a") is None


@pytest.mark.sweep(1)
@pytest.mark.parametrize("terms", [{}, {"steps": [50]}, {"at": tomorrow()}])
def test_result_of_another_cluster_is_refused(client, terms):
    own = client.config.set("a", "1", **terms)
    with stopped.server() as other, other.client(request_timeout_seconds=PATIENCE_S) as staging:
        foreign = staging.config.set("b", "1", **terms)
    assert foreign.id == own.id
    assert "nacos-core" not in foreign.note
    for act in (client.changes.undo, client.changes.withdraw, client.changes.pause):
        with pytest.raises(nacos_core.ServerRefused, match="another cluster"):
            act(foreign)


@pytest.mark.confirms("ends-change")
def test_write_during_a_rollout_says_what_becomes_of_that(client):
    client.config.set("a", "1")
    assert client.config.set("a", "2", steps=[50]).meetings == ()
    assert "goes on" in client.config.set("a", "1").warnings[0]
    assert "aborts it" in client.config.set("a", "3").warnings[0]


@pytest.mark.confirms("ends-change")
def test_outdated_edit_is_not_advised_to_renew(client):
    client.config.set("a", "2", cas_md5=client.config.set("a", "1").details, at=tomorrow())
    assert "Withdraw it" in client.config.set("a", "3").warnings[0]


def test_schedule_that_cannot_follow_an_earlier_one_names_it(server, client):
    server.config.publish("a.yaml", "x: 1", namespace="dev")
    client.config.set("a.yaml", "x: 1")
    on, off = tomorrow(), tomorrow() + timedelta(hours=2)
    with pytest.raises(nacos_core.ConfigRefused, match=client.config.set("a.yaml", "x: 2", at=on).id):
        client.config.promote("a.yaml", ["x"], source="dev", at=off)
    with pytest.raises(nacos_core.NotFound, match=client.gray.start("b", "1", percent=5, at=on).id):
        client.gray.stop("b", at=off)


@pytest.mark.confirms("ends-change")
def test_apply_names_the_schedule_that_it_outdates(client, tmp_path):
    planned = client.config.set("a", "1", at=tomorrow())
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/a").write_text("2")
    assert f"{planned.id} is scheduled" in client.config.apply(tmp_path).warnings[-1]


def test_repeated_schedule_names_the_one_that_it_relies_on(client):
    first, second = (client.config.set("a", "1", at=tomorrow() + timedelta(hours=each)) for each in (0, 1))
    assert (second.state, f"after {first.id}" in second.warnings[0]) == ("unchanged", True)


def test_any_result_of_a_change_names_it(client):
    client.config.set("other", "1")
    client.config.set("a", "1")
    changes, planned = client.changes, client.config.set("a", "2", at=tomorrow())
    for result in (
        planned,
        changes.get(planned),
        changes.status(planned),
        changes.review(planned),
        next(changes.list()),
    ):
        assert changes.get(result).change_id == planned.id
    changes.withdraw(changes.status(planned))
    changes.wait(changes.get(changes.undo(next(client.config.history("a")))))
    assert [each.data_id for each in client.config.list()] == ["other"]
    with pytest.raises(nacos_core.SettingsError, match="got a FoundConfig"):
        changes.undo(next(client.config.list()))


def test_undo_refuses_a_bare_number(server, client):
    number = client.config.set("a", "1").id.removeprefix("change-")
    with pytest.raises(nacos_core.SettingsError, match=f"give the whole id, as in change-{number}"):
        client.changes.undo(number)
    answer = httpx.post(f"http://{server.address}/nacos/v3/admin/change/undo", data={"id": number})
    assert (answer.status_code, "give the whole id" in answer.text) == (400, True)
    assert client.config.get("a").content == "1"
