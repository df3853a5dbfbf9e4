"""What operations on the formal version of a configuration do to its gray releases (docs/reference/rollouts.md)."""

import json
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any

import pytest
import trio

from features.config.wire.test_gray_releases import ADMIN, CONSOLE, DONE, INSIDE, V1, V2, Config, changed, query
from nacos_core.domain.config.gray_terms import parse_terms
from nacos_core.errors import NotReady
from nacos_core.features.cluster.replicas.tasks.versions import Versions
from nacos_core.features.config.commands import RemoveConfig
from nacos_core.features.config.gray_commands import PublishGray, RemoveGray
from nacos_core.replication.commands import encode
from nacos_core.replication.proposals import Proposer
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.changes import CHANGE
from support.reviews import CONFIG, KEY, Team, id_of
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from nacos_core.testing import Server

APPLY = "/nacos/v3/admin/cs/apply"
HISTORY = "/nacos/v3/admin/cs/history"


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with stopped.server() as running:
        yield running


@pytest.fixture
def config(server: Server) -> Config:
    """Return a configuration with releases of three kinds."""
    config = Config(server)
    config.publish_with_beta("experiment")
    assert config.publish("tagged", tag="t1").json == config.publish("share", grayPercent="0").json == DONE
    return config


def id_of_formal(config: Config) -> str:
    return str(config.ask("GET", ADMIN).json["data"]["id"])


def list_events(config: Config) -> list[dict[str, Any]]:
    return list(config.ask("GET", f"{HISTORY}/list", pageNo=1, pageSize=50).json["data"]["pageItems"])


def apply(config: Config, kind: str, **fields: str) -> int:
    revision = config.ask("GET", f"{CONSOLE}/version").json["data"]["revision"] if kind == "remove" else ""
    change = {"dataId": config.data_id, "revision": revision, **fields}
    body = json.dumps({kind: [change]}).encode()
    return int(call_http(config.node.port, "POST", APPLY, None, body).json["data"]["id"])


def remove_over_grpc(config: Config) -> None:
    connection = GrpcConnection(config.node.grpc_port)
    connection.set_up()
    assert connection.call("ConfigRemoveRequest", phrases.config(config.data_id)).body["success"]
    connection.close()


def remove_embedded(config: Config) -> None:
    server = config.node
    assert server._background.wait_for(server._running.node.config.remove(config.data_id))


def remove_as_0_2_0(config: Config) -> None:
    server = config.node
    command = RemoveConfig("public", phrases.GROUP, config.data_id)
    raft = server._running.node._raft
    past_all_steps = Proposer(raft, lambda command, complete: raft.propose(encode(command), complete))
    server._background.wait_for(past_all_steps.apply(command))
    assert config.read(INSIDE).text == "experiment", "the command itself must not change"


REMOVALS: dict[str, Callable[[Config], object]] = {
    "v1": lambda config: config.ask("DELETE", V1),
    "v2": lambda config: config.ask("DELETE", V2),
    "admin": lambda config: config.ask("DELETE", ADMIN),
    "console": lambda config: config.ask("DELETE", CONSOLE),
    "v1 ids": lambda config: config.ask("DELETE", V1, delType="ids", ids=id_of_formal(config)),
    "admin ids": lambda config: config.ask("DELETE", f"{ADMIN}/batch", ids=id_of_formal(config)),
    "grpc": remove_over_grpc,
    "embedded": remove_embedded,
    "apply": lambda config: apply(config, "remove"),
}


@pytest.mark.parametrize("way", REMOVALS)
def test_removal_ends_all_releases(config: Config, way: str) -> None:
    REMOVALS[way](config)
    assert (config.listed(), config.read(INSIDE).status) == ([], 404)
    config.publish("new")
    assert config.read(INSIDE).text == "new"


def test_removal_of_a_tag_ends_only_that_release(config: Config) -> None:
    config.ask("DELETE", V1, tag="t1")
    assert config.listed() == ["beta", "percent"]


def test_removal_notifies_the_listeners_of_a_release(config: Config) -> None:
    connection = GrpcConnection(config.node.grpc_port)
    connection.set_up(client_ip=INSIDE)
    assert not changed(connection, config, query(connection, config).body["md5"])
    config.ask("DELETE", V1)
    connection.wait_push("ConfigChangeNotifyRequest", where=lambda body: body["dataId"] == config.data_id)
    assert query(connection, config).body["errorCode"] == 300
    connection.close()


def test_history_shows_who_ended_the_releases_and_why(config: Config) -> None:
    config.ask("DELETE", ADMIN, srcUser="ann", changeMessage="unused")
    changes = config.ask("GET", "/nacos/v3/console/cs/history/versions").json["data"][:4]
    assert {(each["operation"], each["user"], each["message"]) for each in changes} == {("D", "ann", "unused")}
    assert {each["grayName"] for each in changes} == {None, "beta", "tag_t1", "percent"}


def test_event_of_a_release_has_its_name_in_the_further_attributes(config: Config) -> None:
    event = config.ask("GET", HISTORY, nid=list_events(config)[0]["id"]).json["data"]
    assert json.loads(event["extInfo"])["gray_name"] == "percent"


def test_undo_of_a_creation_keeps_a_later_release(server: Server) -> None:
    config = Config(server)
    id = apply(config, "publish", content="formal")
    config.publish("experiment", betaIps=INSIDE)
    assert config.ask("POST", f"{CHANGE}/undo", id=f"apply-{id}").status == 409
    assert config.read(INSIDE).status == 200


def test_refused_apply_keeps_the_releases(config: Config) -> None:
    body = json.dumps({"remove": [{"dataId": config.data_id, "revision": "old"}]}).encode()
    assert call_http(config.node.port, "POST", APPLY, None, body).status == 409
    assert len(config.listed()) == 3


CREATIONS: dict[str, Callable[[Config], object]] = {
    "publish": lambda config: config.publish("formal"),
    "apply": lambda config: apply(config, "publish", content="formal"),
    "rollback": lambda config: config.ask("POST", f"{HISTORY}/rollback", nid=list_events(config)[0]["id"]),
}


@pytest.mark.parametrize("way", CREATIONS)
def test_creation_ends_the_orphans_of_an_older_version(config: Config, way: str) -> None:
    remove_as_0_2_0(config)
    CREATIONS[way](config)
    assert (config.listed(), config.read(INSIDE).text) == ([], "formal")


def test_second_removal_ends_the_orphans(config: Config) -> None:
    remove_as_0_2_0(config)
    config.ask("DELETE", V1)
    assert config.listed() == []


def test_creation_keeps_releases_published_after_the_removal(config: Config) -> None:
    remove_as_0_2_0(config)
    config.node.advance(seconds=1)
    config.publish("experiment", betaIps=INSIDE)
    config.publish("another", tag="t1")
    config.publish("new")
    assert config.listed() == ["beta", "tag_t1"]


def test_removal_keeps_a_release_that_follows_it_in_the_same_batch(config: Config) -> None:
    server, key = config.node, ("public", phrases.GROUP, config.data_id)
    terms = parse_terms("", "t1", {}.get)
    assert terms is not None

    async def write_both() -> None:
        proposer, removed = server._running.node._proposer, trio.Event()
        proposer.propose(RemoveConfig(*key), lambda _: removed.set())
        await proposer.apply(PublishGray(*key, terms.name, terms.priority, terms.kind, terms.rule, b"new", "text"))
        await removed.wait()

    server._background.wait_for(write_both())
    assert config.listed() == ["tag_t1"]


def test_release_that_cannot_be_ended_is_reported(config: Config, monkeypatch: pytest.MonkeyPatch) -> None:
    versions = config.node._running.node._context.own(Versions)
    admit = versions.encode

    def refuse_endings(command: Any) -> bytes:
        if isinstance(command.unwrap(), RemoveGray) and command.unwrap().name == "beta":
            raise NotReady("there is no leader")
        return admit(command)

    monkeypatch.setattr(versions, "encode", refuse_endings)
    answer = config.ask("DELETE", ADMIN)
    assert (answer.status >= 500, "the gray release beta" in answer.text) == (True, True)
    assert config.listed() == ["beta"]


@pytest.mark.thorough
def test_removal_through_a_follower_ends_the_releases_on_all_members() -> None:
    with stopped.cluster() as cluster:
        config = Config(cluster[(cluster.leader() + 1) % 3])
        config.publish_with_beta()
        assert config.ask("DELETE", ADMIN).json == DONE
        for number in range(3):
            config.node = cluster[number]
            assert config.read(INSIDE).status == 404


def test_approved_removal_ends_the_releases_that_its_request_names() -> None:
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        team = Team(running.port)
        team.force("threads: 9\n", betaIps=INSIDE)
        opened = team.ann.publish("threads: 2\n", review="open", changeMessage="fix")
        assert "the gray release beta is running, and its clients do not get" in opened.json["message"]
        assert team.bob.show(id_of(opened))["changes"][0]["runningReleases"] == ["beta"]
        assert team.bob.show(team.ann.request("threads: 3\n", betaIps=INSIDE))["changes"][0]["runningReleases"] == []
        id = id_of(team.ann.ask("DELETE", CONFIG, **KEY, review="open", changeMessage="unused"))
        assert team.bob.show(id)["changes"][0]["runningReleases"] == ["beta"]
        assert len(team.bob.do("GET", f"{CONFIG}/gray/list", **KEY)) == 1
        assert team.bob.approve(id).status == 200
        assert team.bob.do("GET", f"{CONFIG}/gray/list", **KEY) == []


@pytest.mark.parametrize("path", ["/nacos/v1/cs/history", "/nacos/v2/cs/history", HISTORY])
def test_previous_version_is_never_a_gray_release(config: Config, path: str) -> None:
    def previous(id: str) -> str:
        answer = config.ask("GET", f"{path}/previous", id=id).json
        return str(answer.get("data", answer)["content"])

    config.publish("current")
    assert previous(list_events(config)[0]["id"]) == "formal"
    config.publish("second experiment", betaIps=INSIDE)
    assert previous(id_of_formal(config)) == "formal"
    config.ask("DELETE", f"{ADMIN}/beta")
    assert previous(id_of_formal(config)) == "formal"


def test_missing_configuration_has_an_empty_detail_in_v1(server: Server) -> None:
    answer = Config(server).ask("GET", V1, show="all")
    assert (answer.status, answer.text) == (200, "")
    assert answer.headers["content-type"].startswith("text/plain"), "the API document promises a type"
