"""What a registration accepts, its heartbeat, update and removal accept too, on every route and protocol."""

import json
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

V1, V2, CLIENT, ADMIN = (f"/nacos/{each}/ns/instance" for each in ("v1", "v2", "v3/client", "v3/admin"))
CONSOLE = "/nacos/v3/console/ns/instance"
TEXTS = ("", " ", "a", "é 服务 😀", 'a"b\\c', "a=b,c", "{}", "null", "line\nbreak", "%2B+&", "x" * 2000)
SPELLINGS: dict[str, tuple[Any, ...]] = {
    "ip": ("10.0.0.1", " 10.0.0.1 ", "::1", "[fe80::1%eth0]", "host_a.example"),
    "port": (80, 0, 65535, "8080", " 80 ", "+80", "0000080", "-0"),
    "weight": (None, "", 0, 2, 0.001, 10000, "1e2", " 2.5 ", "+.5", "1."),
    "clusterName": (None, "", " ", "DEFAULT", " east_1 ", "None", 7),
    "enabled": (None, "", True, "Yes", " on ", "1", "t"),
    "healthy": (None, "", True, False, "N", "0"),
}


def make_value(rng: Random, depth: int = 0) -> Any:
    kind = rng.randrange(5 if depth < 3 else 3)
    if kind < 3:
        return rng.choice((None, True, -1, 2.50, 1e30, 2**70)) if kind else rng.choice(TEXTS)
    values = {rng.choice(TEXTS[:-1]): make_value(rng, depth + 1) for _ in range(rng.randrange(3))}
    return values if kind == 3 else list(values.values())


def make_instance(rng: Random) -> dict[str, Any]:
    pairs = {rng.choice(TEXTS[:-1]): make_value(rng) for _ in range(rng.randrange(4))}
    metadata = rng.choice((pairs, pairs, pairs, json.dumps(pairs), "a=1,,b==2", "", "null", None))
    return {name: rng.choice(values) for name, values in SPELLINGS.items()} | {"metadata": metadata}


def as_form(service: str, instance: dict[str, Any]) -> dict[str, str]:
    given = {name: it if isinstance(it, str) else json.dumps(it) for name, it in instance.items() if it is not None}
    return given | {"serviceName": service}


def check(answer: HttpAnswer) -> HttpAnswer:
    assert answer.status == 200, answer.text
    assert answer.text == "ok" or answer.json["code"] in (0, 10200), answer.text
    return answer


def read_instances(node: NodeThread, service: str) -> list[dict[str, Any]]:
    hosts = call_http(node.port, "GET", f"{V1}/list", {"serviceName": service}).json["hosts"]
    return [{name: each[name] for name in ("ip", "port", "weight", "clusterName", "metadata")} for each in hosts]


@pytest.mark.parametrize("seed", range(40))
def test_registered_instance_is_accepted_everywhere(node: NodeThread, seed: int) -> None:
    rng, service = Random(seed), phrases.unique("parsed")
    instance = make_instance(rng)
    form = as_form(service, instance)
    beat = {"serviceName": service, "beat": json.dumps(instance | {"cluster": instance["clusterName"]})}

    def send(method: str, path: str, fields: dict[str, str]) -> None:
        check(call_http(node.port, method, path, form=fields))

    send("POST", rng.choice((V1, V2, CLIENT, ADMIN)), form)
    registered = read_instances(node, service)
    assert len(registered) == 1
    for path in (V1, V2):
        send("PUT", f"{path}/beat", beat)
        send("PUT", f"{path}/beat", form)
    send("POST", CLIENT, form | {"heartBeat": "true"})
    send("DELETE", rng.choice((V1, V2, CLIENT, ADMIN, CONSOLE)), form)
    assert read_instances(node, service) == []

    send("PUT", f"{V1}/beat", beat)
    assert read_instances(node, service) == registered, "a heartbeat registers the same instance"
    for method, path in (*(("PUT", it) for it in (V1, V2, ADMIN, CONSOLE, f"{ADMIN}/partial")), ("PATCH", V1)):
        send(method, path, form | {"healthy": ""})  # an update cannot set the health
    assert read_instances(node, service) == registered

    for is_ephemeral in (True, False):
        service = phrases.unique("parsed")
        request = {"namespace": "public", "groupName": "DEFAULT_GROUP", "serviceName": service, "instance": instance}
        kind = "InstanceRequest" if is_ephemeral else "PersistentInstanceRequest"
        with GrpcConnection(node.grpc_port) as client:
            client.set_up()
            for action, listed in (("registerInstance", registered), ("deregisterInstance", [])):
                answer = client.call(kind, request | {"type": action}).body
                assert answer["resultCode"] == 200, answer
                assert read_instances(node, service) == listed


def test_list_in_metadata_is_its_json(node: NodeThread) -> None:
    service = phrases.unique("listed")
    beat = json.dumps({"ip": "10.0.0.1", "port": 80, "metadata": {"paths": ["/a"]}})
    check(call_http(node.port, "PUT", f"{V1}/beat", {"serviceName": service, "beat": beat}))
    assert [each["metadata"] for each in read_instances(node, service)] == [{"paths": '["/a"]'}]


@pytest.mark.parametrize("path", [V1, V2, CLIENT, ADMIN])
@pytest.mark.parametrize("type", ["application/json", "application/x-www-form-urlencoded"])
def test_registration_as_json_gets_a_hint(node: NodeThread, path: str, type: str) -> None:
    body = b'{"serviceName":"orders","ip":"10.0.0.1","port":80}'
    answer = call_http(node.port, "POST", path, form=body, headers={"Content-Type": type})
    assert answer.status == 400
    assert "The JSON body is ignored" in answer.text
    assert "JSON" not in call_http(node.port, "POST", path).text
