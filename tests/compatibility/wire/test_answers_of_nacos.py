"""Statuses, codes and texts that the HTTP tests of Nacos 3.3 expect, and the differences in differences.md."""

import io
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support.node_thread import NodeThread
from support.wire.client import HttpAnswer, call_http

KEY = "dataId=a&groupName=G"
INSTANCE = "serviceName=s&ip=10.0.0.1&port=80"
CLUSTER = "clusterName=c&checkPort=80&useInstancePort4Check=true&healthChecker="
PLUGIN = "pluginType=auth&pluginName=nacos"


def ask(node: NodeThread, request: str) -> HttpAnswer:
    """Send ``METHOD PATH [JSON]``. Like those of Nacos, the routes of the console have no prefix."""
    method, path, *body = request.split(" ", 2)
    prefix = "/v3/" if path.startswith("console/") else "/nacos/v3/"
    return call_http(node.port, method, prefix + path, form=body[0].encode() if body else None)


def data(node: NodeThread, request: str) -> Any:
    answer = ask(node, request)
    assert (answer.status, answer.json["code"]) == (200, 0), answer.text
    return answer.json["data"]


def on_both_sides(*rows: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
    """Yield each row whose path begins with ``*`` once for administrators, and once for the console."""
    for request, *rest in rows:
        for each in dict.fromkeys(request.replace(" */", f" {side}/") for side in ("admin", "console")):
            yield (each, *rest)


@pytest.fixture(scope="module", autouse=True)
def _content(node: NodeThread) -> None:
    data(node, f"POST admin/cs/config?{KEY}&content=alpha+one&desc=first&configTags=t&schema=%7B%7D")
    data(node, f"POST admin/cs/config?{KEY}&content=beta&betaIps=10.0.0.1")
    data(node, "POST admin/cs/config?dataId=plain&groupName=G&content=1")
    data(node, f"POST admin/ns/instance?{INSTANCE}&ephemeral=false")


REFUSALS = [
    # names
    (f"GET */cs/config?{KEY}&namespaceId=a+b", 400, 20002, "namespaceId"),
    ("POST */cs/config?dataId=.&groupName=G&content=1", 400, 20002, "dataId"),
    ("POST */cs/config?dataId=a&groupName=..&content=1", 400, 20002, "group"),
    (f"POST */cs/config?{KEY}&namespaceId=..&content=1", 400, 20002, "namespaceId"),
    (f"POST */cs/config?{KEY}&content=1&createOnly=perhaps", 400, 20002, "createOnly"),
    ("GET */cs/history/configs?namespaceId=a+b", 400, 20002, "namespaceId"),
    (f"GET admin/cs/metrics/ip?ip=10.0.0.1&{KEY}&namespaceId=a+b", 400, 20002, "namespaceId"),
    (f"POST admin/ns/instance?{INSTANCE}&clusterName=a,b", 400, 20002, "cluster"),
    (f"POST client/ns/instance?{INSTANCE}&clusterName=a,b", 400, 20002, "cluster"),
    ("GET */ns/service?serviceName=s&namespaceId=a+b", 400, 20002, "namespaceId"),
    (f"GET client/cs/config?{KEY}&namespaceId=a+b", 400, 20002, "namespaceId"),
    (f"GET client/cs/config?{KEY}&namespaceId=..", 400, 20002, "namespaceId"),
    ("GET client/cs/config?dataId=.&groupName=G", 400, 20002, "dataId"),
    ("GET client/cs/config?dataId=a&groupName=..", 400, 20002, "group"),
    ("GET admin/cs/config/export?ids=1&namespaceId=a+b", 400, 20002, "namespaceId"),
    ("GET console/cs/config/export2?ids=1&namespaceId=a+b", 400, 20002, "namespaceId"),
    ("POST console/core/namespace?customNamespaceId=n&namespaceName=a@b", 400, 20002, "namespaceShowName"),
    (f"POST console/core/namespace?customNamespaceId={'n' * 129}&namespaceName=n", 400, 20002, "should not exceed 64"),
    # missing parameters
    ("POST admin/core/ops/raft {}", 400, 10000, "Raft command"),
    ("PUT admin/core/ops/log {}", 400, 10000, "Log name"),
    ('PUT admin/core/ops/log {"logName":"core"}', 400, 10000, "Log level"),
    ("PUT admin/cs/ops/log?logLevel=INFO", 400, 10000, "logName"),
    ("PUT admin/cs/ops/log?logName=config-server", 400, 10000, "logLevel"),
    ("POST admin/core/loader/reloadCurrent", 400, 10000, "count"),
    ("POST admin/core/loader/reloadClient", 400, 10000, "connectionId"),
    ("POST admin/cs/config/clone []", 400, 10000, "namespaceId"),
    ("POST console/cs/config/clone []", 400, 10000, "targetNamespaceId"),
    (f"DELETE admin/cs/config/gray?{KEY}", 400, 10000, "grayName"),
    (f"PUT admin/ns/health/instance?{INSTANCE}", 400, 10000, "healthy"),
    ("PUT admin/ns/ops/switches?entry=lightBeatEnabled", 400, 10000, "value"),
    ("POST admin/cs/capacity", 400, 10000, "At least one of the parameters"),
    ("POST admin/cs/capacity?groupName=G", 400, 10000, "quota, maxSize, maxAggrCount, maxAggrSize"),
    ("PUT */ns/instance?serviceName=none&ip=10.0.0.1&port=80&weight=10001", 400, 21001, "weights range"),
    # absent things
    ("GET admin/cs/config/beta?dataId=none&groupName=G", 404, 20004, "Config is not in beta"),
    (f"GET admin/cs/config/gray?{KEY}&grayName=tagv2_none", 404, 20004, "Config gray version not found"),
    # plugins
    ("GET admin/core/plugin/detail?pluginType=auth&pluginName=none", 404, 20004, "auth:none"),
    ("GET console/plugin?pluginType=auth", 400, 10000, "pluginName"),
    (f"PUT admin/core/plugin/status?{PLUGIN}&enabled=true", 400, 20002, "--auth"),
    (f"PUT console/plugin/config?{PLUGIN}&config=%7B%7D", 400, 20002, "does not support configuration"),
]
OWN_REFUSALS = [
    (f"PUT admin/ns/cluster?serviceName=none&{CLUSTER}%7B%22type%22:%22TCP%22%7D", 400, 21008, "none"),
    (f"POST admin/ns/instance?{INSTANCE}&ephemeral=true", 400, 21004, "persistent"),
    (f"PUT admin/ns/health/instance?{INSTANCE}&healthy=true", 400, 21011, "health check is still working"),
    ("PUT admin/ns/ops/switches?entry=distroThreshold&value=-1", 400, 20002, "distroThreshold"),
    (f"GET */cs/history?{KEY}&nid=999999", 404, 20004, "999999"),
    ("PUT admin/core/ops/log?logName=other&logLevel=INFO", 400, 20002, "no logger"),
]


@pytest.mark.parametrize(("sent", "status", "code", "text"), [*on_both_sides(*REFUSALS, *OWN_REFUSALS)])
def test_refusal_is_a_result(node: NodeThread, sent: str, status: int, code: int, text: str) -> None:
    answer = ask(node, sent)
    assert (answer.status, answer.headers["content-type"], answer.json["code"]) == (status, "application/json", code)
    assert text in answer.json["data"]


@pytest.mark.parametrize(
    "sent",
    [
        sent
        for (sent,) in on_both_sides(
            ("POST */cs/config?dataId=old&group=G&content=1",),
            ("GET client/cs/config?dataId=a&group=G",),
            ("GET */ns/service/list?pageNo=0&pageSize=1",),
            ("GET */ns/service/subscribers?serviceName=s&pageNo=0&pageSize=1",),
            ("GET console/ns/instance/list?serviceName=s&pageNo=0",),
            ("GET admin/ns/instance/list?serviceName=s&clusterName=none",),
            ("DELETE client/ns/instance?serviceName=t&ip=10.0.0.1&port=80&clusterName=a,b",),
            ("DELETE console/ns/instance?serviceName=t&ip=10.0.0.1&port=80&ephemeral=true",),
            ("GET admin/core/cluster/node/list?state=odd",),
            ("GET admin/cs/metrics/ip?ip=10.0.0.1",),
            ("GET admin/cs/capacity",),
            ("POST admin/core/namespace?namespaceName=n",),
            ('POST admin/core/ops/raft {"command":"doSnapshot"}',),
            ('POST */cs/config/clone?policy=SKIP [{"configId":1}]',),
            ("PUT admin/ns/ops/switches?entry=overriddenServerStatus",),
        )
    ],
)
def test_request_that_nacos_refuses_keeps_working(node: NodeThread, sent: str) -> None:
    assert ask(node, sent).json["code"] == 0


@pytest.mark.parametrize(
    ("sent", "place", "value"),
    [
        *on_both_sides(
            (f"GET */cs/config/list?{KEY}", "pageItems 0 desc", "first"),
            (f"GET console/cs/config/searchDetail?{KEY}&configDetail=alpha", "pageItems 0 configTags", "t"),
            (f"GET */cs/history?{KEY}&nid=1", "schema", "{}"),
            ("GET */cs/history/previous?dataId=plain&groupName=G&id=3", "schema", None),
            ("GET */cs/config?dataId=plain&groupName=G", "schema", None),
            (f"GET */cs/config/beta?{KEY}", "schema", None),
            (f"GET admin/cs/metrics/cluster?ip=10.0.0.1&{KEY}", "complete", True),
            ('PUT admin/core/ops/log {"logName":"core","logLevel":"INFO"}', "", "ok"),
            ("PUT admin/cs/ops/log?logName=config-server&logLevel=INFO", "", "ok"),
            ("PUT admin/ns/ops/log?logName=naming-main&logLevel=INFO", "", "ok"),
            ("POST admin/cs/ops/localCache", "", "Local cache updated from store successfully!"),
            ("GET console/server/announcement", "", ""),
            ("GET console/server/announcement?language=en-US", "", ""),
            ("GET admin/core/plugin/list", "0 pluginId", "auth:nacos"),
            ("GET console/plugin/list?pluginType=auth", "0 enabled", False),
            ("GET admin/core/plugin/list?pluginType=other", "", []),
            (f"GET admin/core/plugin/detail?{PLUGIN}", "configValueMetas", {}),
            (f"GET console/plugin?{PLUGIN}", "configurable", False),
            (f"PUT admin/core/plugin/status?{PLUGIN}&enabled=false", "", "Plugin status updated successfully"),
        )
    ],
)
def test_answer_has_the_field(node: NodeThread, sent: str, place: str, value: object) -> None:
    found = data(node, sent)
    for step in place.split():
        found = found[int(step) if step.isdigit() else step]
    assert found == value


@pytest.mark.parametrize(
    ("sent", "code", "message"),
    [
        *on_both_sides(
            ("POST */cs/config/clone?namespaceId=public []", 100006, "No configuration selected"),
            ('POST */cs/config/clone?namespaceId=public [{"configId":999}]', 100005, "Imported file data is empty"),
            ("POST */cs/config/import?policy=ABORT", 100005, "Imported file data is empty"),
            ("GET console/server/announcement?language=fr-FR", 30000, "Unsupported language: use zh-CN or en-US"),
        )
    ],
)
def test_failure_with_status_200_has_the_message(node: NodeThread, sent: str, code: int, message: str) -> None:
    answer = ask(node, sent)
    assert (answer.status, answer.json["code"], answer.json["message"]) == (200, code, message)


def test_archive_with_empty_metadata_is_refused(node: NodeThread) -> None:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        archive.writestr(".metadata.yml", "metadata: []\n")
    path, headers = "/nacos/v3/admin/cs/config/import", {"Content-Type": "application/zip"}
    answer = call_http(node.port, "POST", path, form=packed.getvalue(), headers=headers).json
    assert (answer["code"], answer["message"]) == (100002, "Imported metadata is invalid")
    assert answer["data"]["detail"].startswith("Imported metadata is invalid: ")


@pytest.mark.parametrize("path", ["admin/cs/config/export", "console/cs/config/export2"])
def test_exported_metadata_has_plain_words(node: NodeThread, path: str) -> None:
    with zipfile.ZipFile(io.BytesIO(ask(node, f"GET {path}?ids=1").content)) as archive:
        lines = [line.lstrip("- ") for line in archive.read(".metadata.yml").decode().splitlines()]
    assert {"dataId: a", "group: G", "type: text", 'schema: "{}"'} <= set(lines)


def test_state_follows_the_options(node: NodeThread, tmp_path: Path) -> None:
    with NodeThread(tmp_path, "--ai", "off") as without:
        states = [ask(each, "GET console/server/state").json for each in (node, without)]
    assert [(each["ai_enabled"], each["ai_hub_enabled"]) for each in states] == [("true", "false"), ("false", "false")]
