"""Requests with very many small values are refused before they are decoded.

The JSON of these requests is cut off, so a node that decoded it would answer with a syntax error.
"""

import json
from typing import TYPE_CHECKING

import pytest

from nacos_core._core import BULK_VALUES_COUNT_MAX, JSON_VALUES_COUNT_MAX
from nacos_core.domain.ai import archives
from nacos_core.server.sizes import TEXT_CHARACTERS_MAX, WILDCARDS_COUNT_MAX
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

ADMIN = "/nacos/v3/admin"
MANY = "[" + "{}," * (BULK_VALUES_COUNT_MAX // 2)
SERVICE = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}


@pytest.mark.parametrize(
    ("path", "start", "count_max"),
    [
        (f"{ADMIN}/cs/apply", '{"publish":', JSON_VALUES_COUNT_MAX),
        (f"{ADMIN}/cs/config/clone", "", BULK_VALUES_COUNT_MAX),
        (f"{ADMIN}/core/ops/raft", '{"other":', JSON_VALUES_COUNT_MAX),
    ],
)
def test_body_with_too_many_values_is_not_decoded(node: NodeThread, path: str, start: str, count_max: int) -> None:
    answer = call_http(node.port, "POST", path, form=(start + MANY).encode())
    assert (answer.status, f"The body has more than {count_max} JSON values" in answer.text) == (400, True)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("method", "path", "name"),
    [
        ("PUT", f"{ADMIN}/ns/instance/metadata/batch", "instances"),
        ("PUT", f"{ADMIN}/ns/service", "selector"),
        ("POST", f"{ADMIN}/ai/mcp", "toolSpecification"),
        ("POST", f"{ADMIN}/ai/resources/version", "files"),
    ],
)
def test_parameter_with_too_many_values_is_not_decoded(node: NodeThread, method: str, path: str, name: str) -> None:
    answer = call_http(node.port, method, path, form={name: MANY})
    assert (answer.status, f"'{name}' has more than {BULK_VALUES_COUNT_MAX} JSON values" in answer.text) == (400, True)


@pytest.mark.thorough
@pytest.mark.parametrize(("method", "path", "name"), [("POST", "", "metadata"), ("PUT", "/beat", "beat")])
def test_long_metadata_is_not_decoded_by_the_core(node: NodeThread, method: str, path: str, name: str) -> None:
    answer = call_http(node.port, method, f"/nacos/v1/ns/instance{path}", SERVICE, {name: '{"a":' + MANY * 2})
    assert (answer.status, f"'{name}' is illegal, the param length should not exceed" in answer.text) == (400, True)


def test_long_text_is_not_split(node: NodeThread) -> None:
    answer = call_http(node.port, "DELETE", f"{ADMIN}/cs/config/batch", form={"ids": "1," * TEXT_CHARACTERS_MAX})
    assert (answer.status, f"characters, over {TEXT_CHARACTERS_MAX}" in answer.text) == (400, True)


def test_pattern_with_too_many_wildcards_is_refused(node: NodeThread) -> None:
    query = {"search": "blur", "pageNo": 1, "pageSize": 1, "configDetail": "*a" * (WILDCARDS_COUNT_MAX + 1)}
    answer = call_http(node.port, "GET", f"{ADMIN}/cs/config/list", query)
    assert (answer.status, f"more than {WILDCARDS_COUNT_MAX} wildcards" in answer.text) == (400, True)


@pytest.mark.parametrize(
    ("kind", "count_max"),
    [
        ("BatchInstanceRequest", BULK_VALUES_COUNT_MAX),
        ("InstanceRequest", JSON_VALUES_COUNT_MAX),
        ("ConfigBatchListenRequest", JSON_VALUES_COUNT_MAX),
        ("ConfigPublishRequest", JSON_VALUES_COUNT_MAX),
    ],
)
def test_grpc_request_with_too_many_values_is_not_decoded(
    connection: GrpcConnection, kind: str, count_max: int
) -> None:
    answer = connection.call(kind, f'{{"instances":{MANY}'.encode())
    assert (answer.kind != "ErrorResponse", answer.body["errorCode"]) == (True, 400)
    assert f"more than {count_max} JSON values" in answer.body["message"]


def test_values_within_a_content_do_not_count(node: NodeThread, connection: GrpcConnection) -> None:
    key = {"dataId": phrases.unique("many"), "group": phrases.GROUP}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=key | {"content": MANY}).text == "true"
    assert connection.call("ConfigPublishRequest", key | {"content": f'"{MANY}'}).body["success"]
    change = {"dataId": phrases.unique("many"), "revision": "", "content": MANY, "type": "text"}
    body = json.dumps({"publish": [change]}).encode()
    assert call_http(node.port, "POST", f"{ADMIN}/cs/apply", form=body).status == 200


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
def test_batch_of_metadata_counts_instances_times_keys(
    node: NodeThread, connection: GrpcConnection, method: str
) -> None:
    service = {"serviceName": phrases.unique("many")}
    instances = [{"ip": "10.0.0.1", "port": port} for port in range(1, 1002)]
    batch = service | {"type": "batchRegisterInstance", "instances": instances}
    assert connection.call("BatchInstanceRequest", batch).body["success"]
    metadata = {"metadata": ",".join(f"k{number}=1" for number in range(100))}
    answer = call_http(node.port, method, f"{ADMIN}/ns/instance/metadata/batch", service, metadata)
    assert (answer.status, "1001 instances with 100 keys each are over 100000 pairs" in answer.text) == (400, True)


def test_manifest_with_too_many_values_is_not_decoded(node: NodeThread) -> None:
    packed, headers = archives.pack({"manifest.json": MANY.encode()}), {"Content-Type": "application/zip"}
    answer = call_http(node.port, "POST", f"{ADMIN}/ai/agentspecs/upload", form=packed, headers=headers)
    assert (answer.status, f"more than {JSON_VALUES_COUNT_MAX} JSON values" in answer.text) == (400, True)
