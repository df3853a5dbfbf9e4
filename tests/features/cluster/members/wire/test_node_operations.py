"""Operations on a running node: log levels, snapshots, ids and client redistribution."""

import json
from collections.abc import Iterator
from importlib.util import find_spec

import pytest

from nacos_core.features.cluster.members.api import operations
from support.node_process import NodeProcess
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

LOGS = [f"/nacos/v3/admin/{area}/ops/log" for area in ("core", "ns", "cs")]
RAFT = "/nacos/v3/admin/core/ops/raft"
OLD_RAFT = "/nacos/v2/core/ops/raft"


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    """A node whose loggers and log belong to this module."""
    with NodeThread(tmp_path_factory.mktemp("operations")) as running:
        yield running
    assert "Traceback" not in running.errors


def set_level(node: NodeThread, path: str, name: str, level: str) -> HttpAnswer:
    return call_http(node.port, "PUT", path, {"logName": name, "logLevel": level})


def operate(node: NodeThread, path: str = RAFT, **wanted: str | None) -> HttpAnswer:
    return call_http(node.port, "POST", path, form=json.dumps(wanted).encode())


def raft_state(node: NodeThread) -> dict[str, int]:
    return dict(call_http(node.port, "GET", "/nacos/v3/admin/core/raft/state").json["data"])


def take_snapshot(node: NodeThread, path: str = RAFT) -> HttpAnswer:
    """Publish a configuration, so that the snapshot has new content, and take a snapshot."""
    form = {"dataId": phrases.unique("op"), "group": phrases.GROUP, "content": "x"}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    return operate(node, path, command="doSnapshot")


def count_logged_snapshots(node: NodeThread) -> int:
    return node.errors.count("DEBUG nacos_core.consensus.raft.driver: snapshot saved: ")


@pytest.mark.parametrize("path", LOGS)
@pytest.mark.parametrize("name", ["nacos_core.consensus.raft.driver", "nacos_core.consensus", "core-raft"])
def test_log_level_applies_to_the_named_logger(own: NodeThread, path: str, name: str) -> None:
    def logs_a_snapshot() -> bool:
        before = count_logged_snapshots(own)
        assert take_snapshot(own).status == 200
        return count_logged_snapshots(own) == before + 1

    assert not logs_a_snapshot()
    assert set_level(own, path, name, "DEBUG").json == {"code": 0, "message": "success", "data": "ok"}
    assert logs_a_snapshot()
    assert set_level(own, path, name, "info").json["code"] == 0
    assert not logs_a_snapshot()


@pytest.mark.parametrize(
    ("name", "status"),
    [("nacos_core.absent", 400), ("core-distro", 200), ("naming-main", 200), ("core-auth", 200)],
)
def test_log_level_of_another_name_leaves_the_logger_alone(own: NodeThread, name: str, status: int) -> None:
    before = count_logged_snapshots(own)
    assert set_level(own, LOGS[0], name, "debug").status == status
    assert take_snapshot(own).status == 200
    assert count_logged_snapshots(own) == before
    assert set_level(own, LOGS[0], "nacos_core", "info").status == 200


def test_foreign_names_of_loggers_stand_for_modules() -> None:
    names = operations._ALIASES.values()
    assert [name for name in names if find_spec(f"nacos_core.{name}") is None] == []


def test_log_level_is_accepted_as_json_and_on_old_paths(own: NodeThread) -> None:
    wanted = json.dumps({"logName": "nacos_core", "logLevel": "WARN"}).encode()
    assert call_http(own.port, "PUT", LOGS[0], form=wanted).json["code"] == 0
    assert set_level(own, "/nacos/v1/ns/operator/log", "nacos_core", "error").text == "ok"
    for path in ("/nacos/v1/ns/ops/log", "/nacos/v2/ns/operator/log", "/nacos/v2/ns/ops/log"):
        assert set_level(own, path, "nacos_core", "info").status == 200


def test_invalid_log_levels_and_names_are_refused(own: NodeThread) -> None:
    level = set_level(own, LOGS[0], "nacos_core", "loud")
    assert (level.status, level.json["code"]) == (400, 20002)
    assert "'loud'" in level.json["data"]
    assert "debug" in level.json["data"]
    for name in ("root", "nacos_core.absent", "nacos_corex", ""):
        answer = set_level(own, LOGS[0], name, "info")
        assert answer.status == 400, name
    assert "nacos_core.consensus.raft.driver" in set_level(own, LOGS[0], "trio", "info").json["data"], (
        "the error lists the available loggers"
    )
    for body in (b"{", b"[]", b'{"logName": 1, "logLevel": "info"}', b'{"logName": "nacos_core"}'):
        assert call_http(own.port, "PUT", LOGS[0], form=body).status == 400, body


def test_snapshot_is_taken_on_request(own: NodeThread) -> None:
    before = raft_state(own)
    assert take_snapshot(own).json == {"code": 0, "message": "success", "data": None}
    after = raft_state(own)
    assert before["snapshotIndex"] < after["snapshotIndex"] == after["lastApplied"]
    assert operate(own, command="doSnapshot", value=own.address).json["code"] == 0, (
        "a snapshot without new entries succeeds"
    )
    assert raft_state(own)["snapshotIndex"] == after["snapshotIndex"]
    assert take_snapshot(own, OLD_RAFT).json["code"] == 0
    form = {"command": "doSnapshot", "groupId": "naming_persistent_service"}
    assert call_http(own.port, "POST", RAFT, form=form).json["code"] == 0, "the form that the Java client sends"
    assert call_http(own.port, "POST", "/nacos/v1/core/ops/raft", form=form).json == {
        "code": 200,
        "message": None,
        "data": None,
    }


@pytest.mark.thorough
def test_snapshot_and_later_entries_survive_a_crash(
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    with NodeProcess(tmp_path_factory.mktemp("restarted")) as node:
        names = [phrases.unique("kept") for _ in range(2)]
        for name in names:
            form = {"dataId": name, "group": phrases.GROUP, "content": name}
            assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
            if name == names[0]:
                assert operate(node, command="doSnapshot").status == 200
        node.kill()
        node.start()
        for name in names:
            query = {"dataId": name, "group": phrases.GROUP}
            assert call_http(node.port, "GET", phrases.V1_CONFIG, query).text == name


@pytest.mark.parametrize("command", ["removePeers", "changePeers", "restRaftCluster", "resetRaftCluster"])
def test_unsafe_raft_commands_are_refused_with_an_alternative(own: NodeThread, command: str) -> None:
    answer = operate(own, command=command, value="127.0.0.1:1")
    assert (answer.status, answer.json["code"]) == (400, 20002)
    assert f"{command} is not offered" in answer.json["data"]
    assert "/nacos/v3/admin/core/cluster/member" in answer.json["data"]


def test_invalid_raft_commands_are_refused(own: NodeThread) -> None:
    def refusal(**wanted: str | None) -> str:
        answer = operate(own, **wanted)
        assert answer.status == 400, wanted
        return str(answer.json["data"])

    assert "'x'" in refusal(command="x")
    assert "transferLeader, removePeer, doSnapshot" in refusal(command="x")
    assert "value" in refusal(command="removePeer")
    assert "stands alone" in refusal(command="transferLeader", value="127.0.0.1:1")
    assert "no member 127.0.0.1:1" in refusal(command="doSnapshot", value="127.0.0.1:1")
    assert "command" in refusal()
    old = operate(own, "/nacos/v1/core/ops/raft", command="x")
    assert (old.status, old.json["code"], old.json["data"]) == (400, 400, None)
    assert "'x'" in old.json["message"]


def test_member_lookup_is_refused_with_an_alternative(own: NodeThread) -> None:
    for path in ("lookup", "node/list"):
        for root in ("/nacos/v3/admin/core/cluster", "/nacos/v2/core/cluster"):
            answer = call_http(own.port, "PUT", f"{root}/{path}", {"type": "file"})
            assert (answer.status, answer.json["code"]) == (501, 40001)
            assert "/nacos/v3/admin/core/cluster/member" in answer.json["data"]


def test_ids_operation_reports_one_counter(own: NodeThread) -> None:
    def id_generator() -> dict[str, object]:
        [generator] = call_http(own.port, "GET", "/nacos/v3/admin/core/ops/ids").json["data"]
        return dict(generator)

    before = id_generator()
    assert (before["resource"], before["info"]["workerId"]) == ("config", 0)  # type: ignore[index]
    form = {"dataId": phrases.unique("id"), "group": phrases.GROUP, "content": "x"}
    assert call_http(own.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    query = {"dataId": form["dataId"], "groupName": phrases.GROUP}
    shown = call_http(own.port, "GET", "/nacos/v3/admin/cs/config", query).json["data"]
    assert id_generator()["info"]["currentId"] == int(shown["id"]) == before["info"]["currentId"] + 1  # type: ignore[index]


def test_single_node_reports_loads_like_a_cluster(own: NodeThread) -> None:
    with GrpcConnection(own.grpc_port) as one, GrpcConnection(own.grpc_port) as other:
        ids = {one.set_up(), other.set_up()}
        report = call_http(own.port, "GET", "/nacos/v3/admin/core/loader/cluster").json["data"]
        [detail] = report.pop("detail")
        assert report == {"completed": True, "threshold": "2.2"} | dict.fromkeys(("memberCount", "metricsCount"), 1) | (
            dict.fromkeys(("max", "min", "avg", "total"), 2)
        )
        assert (detail["address"], detail["sdkConCount"]) == (own.address, 2)
        assert detail["conCount"] > 2, "the connection of this request counts, too"
        assert 0 <= float(detail["cpu"]) <= 1
        assert float(detail["load"]) >= 0
        old = call_http(own.port, "GET", "/nacos/v2/core/loader/cluster").json
        assert old["detail"][0]["sdkConCount"] == 2
        assert call_http(own.port, "GET", "/nacos/v2/core/loader/current").json.keys() == ids
        assert call_http(own.port, "POST", "/nacos/v3/admin/core/loader/smartReloadCluster").json["data"] == "ignore"


def test_v2_reload_uses_get_and_returns_a_word(own: NodeThread) -> None:
    with GrpcConnection(own.grpc_port) as connection:
        wanted = connection.set_up()
        root = "/nacos/v2/core/loader"
        assert call_http(own.port, "GET", f"{root}/reloadClient", {"connectionId": wanted}).text == "success"
        assert connection.wait_push("ConnectResetRequest").body["connectionId"] == wanted
        assert call_http(own.port, "GET", f"{root}/reloadCurrent", {"count": "0"}).text == "success"
        assert call_http(own.port, "GET", f"{root}/smartReloadCluster").text == "ignore"
        assert call_http(own.port, "GET", f"{root}/reloadClient", {"connectionId": "nobody"}).status == 404


@pytest.mark.parametrize("factor", ["-1", "x", "nan", "inf"])
def test_invalid_loader_factor_is_refused(own: NodeThread, factor: str) -> None:
    for name in ("loaderFactor", "loaderFactorStr"):
        path = "/nacos/v3/admin/core/loader/smartReloadCluster"
        answer = call_http(own.port, "POST", path, form={name: factor})
        assert (answer.status, answer.json["code"]) == (400, 20002)
        assert repr(factor) in answer.json["data"]
