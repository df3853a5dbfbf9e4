"""JSON Schemas of configurations: HTTP and gRPC refuse content that does not conform."""

import io
import json
import os
import signal
import sys
import time
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from features.config.wire.test_config_copies_over_http import (
    ADMIN,
    PATHS,
    V1,
    ConfigNamespace,
    clone_entry,
    copy_result,
)
from support.node_process import NodeProcess
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

V2 = "/nacos/v2/cs/config"
HISTORY = "/nacos/v3/admin/cs/history"
SCHEMA = json.dumps({"properties": {"port": {"type": "integer"}}, "required": ["port"]})
RIGHT, WRONG, NONE = "port: 80", "port: http", "host: a"
NO_INTEGER = 'at /port: value is not of type "integer"'
LEVELS = {str(level): {"allOf": [{"$ref": f"#/$defs/{level + 1}"}] * 2} for level in range(60)}
ENDLESS = json.dumps({"$ref": "#/$defs/0", "$defs": LEVELS | {"60": {"type": "integer"}}})
"""Each level refers twice to the next one, so a validation needs 2^60 steps."""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(tmp_path_factory.mktemp("schemas"), "--config-validation", "error") as running:
        yield running
    assert "Traceback" not in running.errors


class Config:
    """A configuration with a unique data id."""

    def __init__(self, node: NodeThread) -> None:
        self.node = node
        self.data_id = phrases.unique("schema")
        self.name = f"{phrases.GROUP}/{self.data_id}"

    def ask(self, method: str, path: str, **fields: Any) -> HttpAnswer:
        group = "groupName" if "/v3/" in path else "group"
        whole = {"dataId": self.data_id, group: phrases.GROUP} | fields
        sent = {"form": whole} if method == "POST" else {"query": whole}
        return call_http(self.node.port, method, path, within_s=PATIENCE_S, **sent)

    def publish(self, content: str, schema: str = SCHEMA, path: str = ADMIN, **fields: Any) -> HttpAnswer:
        return self.ask("POST", path, content=content, schema=schema, **{"type": "yaml"} | fields)

    def events(self) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = self.ask("GET", f"{HISTORY}/list").json["data"]["pageItems"]
        return items

    def published_content(self) -> str | None:
        data = self.ask("GET", ADMIN).json["data"]  # the client API could return a gray release
        return data["content"] if isinstance(data, dict) else None

    def schema_error(self, why: str) -> str:
        return f"the content of {self.name} does not conform to its schema: {why}"


@pytest.fixture
def config(node: NodeThread) -> Config:
    return Config(node)


def test_v1_refuses_invalid_content_and_shows_the_schema(config: Config) -> None:
    assert config.publish(RIGHT, path=V1).text == "true"
    refused = config.publish(WRONG, path=V1)
    assert (refused.status, refused.text) == (400, f"caused: {config.schema_error(NO_INTEGER)};")
    assert config.published_content() == RIGHT
    assert config.ask("GET", V1, show="all").json["schema"] == SCHEMA


@pytest.mark.parametrize("path", [V2, ADMIN, "/nacos/v3/console/cs/config"])
def test_v2_and_v3_refuse_invalid_content_as_parameter_error(config: Config, path: str) -> None:
    assert config.publish(RIGHT, path=path).json["data"] is True
    refused = config.publish(WRONG, path=path)
    expected = {"code": 20002, "message": "parameter validate error", "data": config.schema_error(NO_INTEGER)}
    assert (refused.status, refused.json) == (400, expected)
    refused = config.publish(RIGHT, path=path, schema='{"type": "strin"}')
    assert refused.status == 400
    assert refused.json["data"].startswith(
        f'the schema of {config.name} cannot be used: at /type: "strin" is not valid'
    )
    assert config.published_content() == RIGHT


def test_grpc_refuses_invalid_content_as_parameter_error(node: NodeThread, config: Config) -> None:
    def publish(content: str, **more: str) -> Any:
        asked = phrases.config(config.data_id, content=content, additionMap={"type": "yaml"} | more)
        return connection.call("ConfigPublishRequest", asked).body

    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        assert publish(RIGHT, schema=SCHEMA)["success"]
        refused = publish(WRONG, schema=SCHEMA)
        assert (refused["success"], refused["errorCode"]) == (False, 400)
        assert refused["message"] == config.schema_error(NO_INTEGER)
        assert config.published_content() == RIGHT
        assert publish(WRONG)["message"] == config.schema_error(NO_INTEGER), (
            "a request without a schema keeps the existing one"
        )
        assert publish(WRONG, schema="")["success"]
    assert config.ask("GET", V1, show="all").json["schema"] is None


@pytest.mark.parametrize(
    ("type", "content"), [("json", '{"port": "http"}'), ("yaml", WRONG), ("toml", 'port = "http"')]
)
def test_schema_applies_only_to_structured_types(config: Config, type: str, content: str) -> None:
    assert config.publish(content, type=type).json["data"] == config.schema_error(NO_INTEGER)
    assert config.publish(content, type="properties").json["data"] is True


@pytest.mark.parametrize("path", [V1, V2, ADMIN])
def test_schema_stays_until_an_empty_one_is_published(config: Config, path: str) -> None:
    config.publish(RIGHT)
    assert config.ask("POST", path, content=NONE).status == 400
    assert config.ask("POST", path, content="port: 81").status == 200
    shown = config.ask("GET", ADMIN).json["data"]
    assert (shown["schema"], shown["type"]) == (SCHEMA, "yaml")
    assert config.ask("POST", path, content=NONE, type="yaml", schema="").status == 200
    assert config.ask("GET", ADMIN).json["data"]["schema"] is None


def test_change_of_the_type_does_not_evade_the_schema(config: Config) -> None:
    config.publish(RIGHT)
    for gray in ({}, {"tag": "t"}):
        refused = config.ask("POST", ADMIN, content=WRONG, type="properties", **gray)
        assert "does not apply to the type properties" in refused.json["data"]
        refused = config.ask("POST", ADMIN, content=WRONG, type="text", **gray)
        assert refused.json["data"] == config.schema_error(NO_INTEGER)
    assert config.ask("POST", ADMIN, content='{"port": 1}', type="json").status == 200
    assert config.ask("POST", ADMIN, content="port=x", type="properties", schema="").status == 200


@pytest.mark.parametrize("path", [ADMIN, "/nacos/v3/console/cs/config"])
def test_schema_route_says_why_a_schema_is_not_enforced(config: Config, path: str) -> None:
    assert config.ask("GET", f"{path}/schema").status == 404
    config.publish(RIGHT)
    enforced = {"schema": SCHEMA, "validation": "error", "whyNotEnforced": None}
    assert config.ask("GET", f"{path}/schema").json["data"] == enforced
    config.publish("port=x", type="properties")
    why = "schemas apply to the types json, toml, yaml, and the type is properties"
    assert config.ask("GET", f"{path}/schema").json["data"] == enforced | {"whyNotEnforced": why}
    config.publish(RIGHT, schema="")
    assert config.ask("GET", f"{path}/schema").json["data"] == enforced | {"schema": None}


def test_gray_release_must_conform_to_the_schema(config: Config) -> None:
    stricter = json.dumps({"properties": {"port": {"maximum": 80}}})
    config.publish(RIGHT, stricter)
    config.publish(RIGHT)
    replacement = config.events()[0]
    assert config.ask("POST", ADMIN, content=WRONG, betaIps="10.0.0.1").json["data"] == config.schema_error(NO_INTEGER)
    assert config.ask("POST", V1, content=WRONG, tag="t").text == f"caused: {config.schema_error(NO_INTEGER)};"
    assert config.ask("POST", ADMIN, content=WRONG, grayPercent="10").json["data"] == config.schema_error(NO_INTEGER)
    assert config.ask("POST", ADMIN, content="port: 81", grayPercent="10").json["data"] is True
    assert config.publish(RIGHT, stricter).json["data"].startswith(f"the gray release percent of {config.name} ")
    assert config.ask("POST", f"{HISTORY}/rollback", nid=replacement["id"]).status == 200  # no gray release blocks it
    refused = config.ask("POST", f"{ADMIN}/gray/promote", grayName="percent")
    assert (refused.status, refused.json["code"]) == (400, 20002)
    assert refused.json["data"] == config.schema_error("at /port: value is greater than the maximum of 80")
    assert config.published_content() == RIGHT
    config.publish(RIGHT)
    assert config.ask("POST", f"{ADMIN}/gray/promote", grayName="percent").status == 200
    assert (config.published_content(), config.ask("GET", ADMIN).json["data"]["schema"]) == ("port: 81", SCHEMA)


def test_gray_release_without_type_uses_the_formal_type(config: Config) -> None:
    assert config.ask("POST", ADMIN, content="{}", type="json").status == 200
    refused = config.ask("POST", ADMIN, content="{", tag="new")
    assert (refused.status, refused.json["data"][:23]) == (400, "content is not json: In")
    assert config.ask("POST", ADMIN, content="{", tag="new", type="text").status == 200


def test_rollback_restores_the_schema_of_that_version(config: Config) -> None:
    config.publish(RIGHT)
    config.publish(NONE, '{"required": ["host"]}')
    (newest, *_) = config.events()
    assert config.ask("POST", f"{HISTORY}/rollback", nid=newest["id"]).status == 200
    assert (config.published_content(), config.ask("GET", ADMIN).json["data"]["schema"]) == (RIGHT, SCHEMA)


def test_rollback_to_invalid_content_is_refused(node: NodeThread) -> None:
    config = Config(node)
    assert config.ask("POST", ADMIN, content=WRONG, type="yaml").json["data"] is True
    assert config.publish(RIGHT).json["data"] is True
    for event in config.events():
        refused = config.ask("POST", f"{HISTORY}/rollback", nid=event["id"])
        assert (refused.status, refused.json["code"]) == (400, 20002)
        assert (refused.json["data"], config.published_content()) == (config.schema_error(NO_INTEGER), RIGHT)


def publish_to(space: ConfigNamespace, data_id: str, content: str, schema: str = SCHEMA) -> None:
    form = {"dataId": data_id, "groupName": "G", "namespaceId": space.namespace, "content": content, "type": "yaml"}
    assert call_http(space.node.port, "POST", ADMIN, form=form | {"schema": schema}).json["data"] is True


@pytest.mark.parametrize("path", PATHS)
def test_clones_and_archives_contain_the_schema(node: NodeThread, path: str) -> None:
    source, cloned, imported = ConfigNamespace(node), ConfigNamespace(node), ConfigNamespace(node)
    publish_to(source, "a", RIGHT)
    copy_result(path, cloned.clone(path, [clone_entry(path, source.listed()[0])]))
    v2 = {"exportV2": "true", "export": "false"} if path == V1 else {}
    archive = source.export(path, **v2).content if path == V1 else source.export(f"{path}/export").content
    copy_result(path, imported.upload(path, archive))
    for space in (cloned, imported):
        shown = space.detail("a")
        assert (shown["content"], shown["schema"], shown["type"]) == (RIGHT, SCHEMA, "yaml")


@pytest.mark.parametrize("path", PATHS)
def test_overwriting_clone_and_import_keep_the_schema(node: NodeThread, path: str) -> None:
    source, target = ConfigNamespace(node), ConfigNamespace(node)
    publish_to(source, "a", WRONG, schema="")
    archive = source.export(path if path == V1 else f"{path}/export").content
    publish_to(target, "a", RIGHT)
    refused = target.upload(path, archive, policy="OVERWRITE")
    assert "does not conform to its schema" in refused.text
    entries = [clone_entry(path, source.listed()[0])]
    assert "does not conform to its schema" in target.clone(path, entries, policy="OVERWRITE").text
    assert copy_result(path, target.clone(path, entries, policy="SKIP"))["skipCount"] == 1
    publish_to(source, "a", "port: 81", schema="")
    copy_result(path, target.clone(path, entries, policy="OVERWRITE"))
    assert (target.detail("a")["content"], target.detail("a")["schema"]) == ("port: 81", SCHEMA)


@pytest.mark.parametrize("path", PATHS)
def test_import_with_one_invalid_config_publishes_nothing(node: NodeThread, path: str) -> None:
    source, target, archive = ConfigNamespace(node), ConfigNamespace(node), io.BytesIO()
    for name in "ab":
        publish_to(source, name, RIGHT)
    exported = zipfile.ZipFile(io.BytesIO(source.export(f"{ADMIN}/export").content))
    with zipfile.ZipFile(archive, "w") as edited:
        for name in exported.namelist():
            edited.writestr(name, WRONG if name == "G/b" else exported.read(name))
    refused = target.upload(path, archive.getvalue(), policy="OVERWRITE")
    why = f"the content of G/b does not conform to its schema: {NO_INTEGER}"
    assert (refused.status, refused.json["code"], why in refused.json["message"]) == (200, 100004, True)
    assert target.listed() == []


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")
def test_endless_schema_check_does_not_block_others(tmp_path: Path) -> None:
    """The validation process is paused until the others have their answers."""
    others = set(children(os.getpid()))
    with NodeThread(tmp_path, "--config-validation", "error") as node, ThreadPoolExecutor(1) as threads:
        config, bystander = Config(node), Config(node)
        config.publish(RIGHT)
        (child,) = set(children(os.getpid())) - others
        bystander.publish(NONE, "")
        os.kill(child, signal.SIGSTOP)
        try:
            asking = threads.submit(config.publish, "1", ENDLESS)
            for _ in range(10):
                assert bystander.published_content() == NONE
                assert bystander.ask("POST", ADMIN, content=NONE).json["data"] is True
            assert not asking.done()
        finally:
            os.kill(child, signal.SIGCONT)
        refused = asking.result()
        why = "cannot be checked against its schema: it takes more than 1 s of processor time"
        assert (refused.status, refused.json["data"]) == (400, f"the content of {config.name} {why}")
        assert config.publish(RIGHT).json["data"] is True


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")
def test_validation_process_ends_with_the_node(tmp_path: Path) -> None:
    for end in (NodeProcess.end, NodeProcess.kill):
        with NodeProcess(tmp_path, "--config-validation", "error") as node:
            assert children(node.process.pid) == []
            Config(node).publish(RIGHT)
            (child,) = children(node.process.pid)
            end(node)
            until = time.monotonic() + PATIENCE_S
            while Path(f"/proc/{child}").exists():
                assert time.monotonic() < until
                time.sleep(0.01)


def children(parent: int) -> list[int]:
    tasks = Path(f"/proc/{parent}/task").glob("*/children")
    return [int(pid) for task in tasks for pid in task.read_text().split()]
