"""Successful responses of all GET endpoints have the schemas of the API document."""

import http.client
import json
import re
from pathlib import Path

import pytest
from openapi_schema_validator import OAS31Validator

from support import api
from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.reviews import Team
from support.wire.client import HttpAnswer, ask_http

NAMESPACE, GROUP = "schemas", "g"
PLACE = {"namespaceId": NAMESPACE, "groupName": GROUP}
V3 = "/nacos/v3/admin"
AI = {"namespaceId": NAMESPACE, "name": "tools", "version": "1.0.0", "status": "online"}
NEW = [
    ("POST", "/nacos/v3/auth/user", {"username": "a", "password": "password of a"}),
    ("POST", f"{V3}/core/namespace", {"namespaceId": NAMESPACE, "namespaceName": "Schemas"}),
    ("POST", f"{V3}/cs/config", PLACE | {"dataId": "a", "content": "1"}),
    ("POST", f"{V3}/cs/config", PLACE | {"dataId": "a", "content": "2", "betaIps": "10.0.0.1"}),
    ("POST", f"{V3}/cs/config", PLACE | {"dataId": "a", "content": "3", "grayPercent": "10", "grayName": "own"}),
    ("POST", f"{V3}/cs/config", PLACE | {"dataId": "a.yaml", "content": "x: 1"}),
    ("POST", f"{V3}/cs/value", {"namespaceId": NAMESPACE, "name": "host", "value": "db1"}),
    ("POST", f"{V3}/ns/instance", PLACE | {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}),
    (
        "POST",
        f"{V3}/ai/mcp",
        {
            "namespaceId": NAMESPACE,
            "serverSpecification": '{"name":"tools","protocol":"stdio","versionDetail":{"version":"1.0.0"}}',
        },
    ),
    *(
        ("POST", f"{V3}/ai/resources/version", AI | {"resourceType": kind, "files": json.dumps([file])})
        for kind, file in {
            "prompt": {"path": "template.txt", "content": "Hello"},
            "agent": {"path": "card.json", "content": '{"supportedInterfaces":[{"url":"u","transport":"GRPC"}]}'},
            "skill": {"path": "SKILL.md", "content": "---\nname: tools\ndescription: d\n---\nText"},
            "agentspec": {"path": "manifest.json", "content": '{"worker":{"suggested_name":"tools"}}'},
        }.items()
    ),
]
VALUES = PLACE | {
    **dict.fromkeys(("tenant", "namespace", "customNamespaceId"), NAMESPACE),
    "group": GROUP,
    "dataId": "a",
    "grayName": "own",
    "grayPercent": "10",
    **dict.fromkeys(("mcpName", "promptKey", "agentName", "skillName", "agentSpecName"), "tools"),
    "serviceName": "orders",
    "clusterName": "DEFAULT",
    "ip": "10.0.0.1",
    "port": "80",
    "clientId": "10.0.0.1:80#true",
    "pageNo": "1",
    "pageSize": "10",
    "username": "a",
    "role": "a",
    "resource": "a:*:*",
    "action": "r",
    "kind": "config",
    "pluginType": "auth",
    "pluginName": "nacos",
}
ROUTES = [
    (method, path)
    for method, path in api.ROUTES
    if method == "GET"
    and "application/json" in api.operation(method, path)["responses"]["200"]["content"]
    and "importTools" not in path
]
REVIEWS = [route for route in ROUTES if route[1].endswith("/review/request")]
"""These need a login."""


@pytest.fixture(scope="module")
def event_id(node: NodeThread) -> str:
    """Create one resource of each kind, and return the id of an event of the configuration."""
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    for method, path, query in NEW:
        answer = ask_http(connection, method, path, query)
        assert answer.status == 200, answer
    page = ask_http(connection, "GET", f"{V3}/cs/history/list", PLACE | {"dataId": "a"}).json["data"]
    connection.close()
    found: str = page["pageItems"][-1]["id"]
    return found


@pytest.mark.parametrize(("method", "path"), [each for each in ROUTES if each not in REVIEWS])
@pytest.mark.thorough
def test_response_has_the_described_schema(node: NodeThread, event_id: str, method: str, path: str) -> None:
    values = VALUES | dict.fromkeys(("nid", "id", "from"), event_id)
    values |= AI | {"resourceType": "prompt"} if "/ai/" in path else {}
    values |= {"dataId": "a.yaml", "key": "x", "changes": "true"} if "/config/key/" in path else {}
    values |= {"name": "host"} if path.endswith("/cs/value") else {}
    values |= {"id": f"event-{event_id}"} if path.endswith(("/admin/change", "/console/change")) else {}
    if path.endswith("/change/list"):
        values = {"clients": "true"}
    query = {name: values[name] for name in api.parameters(method, path) if name in values}
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    answer = ask_http(connection, method, re.sub(r"\{(\w+)\}", lambda name: values[name[1]], path), query)
    connection.close()
    check_answer(method, path, answer)


def test_request_for_review_has_the_described_schema(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path, "--auth", "on", environment=environment) as node:
        ann = Team(node.port).ann
        request_id = ann.request("threads: 2\n")
        for method, path in REVIEWS:
            check_answer(method, path, ann.ask(method, path, id=request_id))


def check_answer(method: str, path: str, answer: HttpAnswer) -> None:
    assert answer.status == 200, answer
    schema = api.operation(method, path)["responses"]["200"]["content"]["application/json"]["schema"]
    OAS31Validator(schema | {"components": api.DOCUMENT["components"]}).validate(answer.json)
