"""A request of an operator that succeeds has taken effect, and keeps it when the application registers again."""

import json
import socket
from typing import TYPE_CHECKING, Any

import pytest

from features.naming.wire.test_naming_administration import IP, V1, V3, Operator, succeeded
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.node_thread import NodeThread

CONSOLE = "/nacos/v3/console/ns"
UPDATES = [
    ("PUT", f"{V1}/instance"),
    ("PATCH", f"{V1}/instance"),
    ("PUT", "/nacos/v2/ns/instance"),
    ("PUT", f"{V3}/instance"),
    ("PUT", f"{V3}/instance/partial"),
]
BATCH = f"{V3}/instance/metadata/batch"
LONG_LIFE = json.dumps({"enableClientBeat": "true"})


@pytest.fixture
def operator(node: NodeThread) -> Operator:
    return Operator(node.port, phrases.unique("effect"))


@pytest.fixture
def timed(new_node: NodeThread) -> Operator:
    """Return the operator of a service that stays, on a node with a virtual clock."""
    operator = Operator(new_node.port, phrases.unique("effect"))
    assert succeeded(operator.call("POST", f"{V1}/service", ephemeral="true"))
    return operator


def show(operator: Operator) -> dict[str, Any]:
    return dict(operator.instance("GET", f"{V3}/instance").json["data"])


@pytest.mark.parametrize(("method", "path"), UPDATES)
@pytest.mark.parametrize(
    ("name", "value"), [("enabled", False), ("weight", 0), ("weight", 5), ("metadata", {"a": "1"})]
)
def test_value_that_repeats_the_registration_outlives_it(
    operator: Operator, method: str, path: str, name: str, value: object
) -> None:
    operator.register(**{name: json.dumps(value)})
    assert succeeded(operator.instance(method, path, **{name: json.dumps(value)}))
    operator.register()
    assert show(operator)[name] == value


@pytest.mark.parametrize("base", [V1, CONSOLE])
def test_whole_form_keeps_an_instance_out(operator: Operator, base: str) -> None:
    form = {"enabled": "false", "weight": "0", "metadata": "{}"}
    operator.register(**form)
    assert succeeded(operator.instance("PUT", f"{base}/instance", **form))
    operator.register()
    assert (show(operator)["enabled"], show(operator)["weight"]) == (False, 0)


def test_enabled_instance_can_take_itself_out(operator: Operator) -> None:
    operator.register()
    for enabled in ("false", "true"):
        assert succeeded(operator.instance("PUT", f"{V1}/instance", enabled=enabled))
    operator.register(enabled="false")
    assert operator.listed()["hosts"] == []


def test_update_in_another_cluster_is_refused(operator: Operator) -> None:
    operator.register(clusterName="c1")
    answer = operator.instance("PUT", f"{V1}/instance", enabled="false", clusterName="DEFAULT")
    assert (answer.status, "correct 'clusterName'" in answer.text) == (404, True)


@pytest.mark.parametrize(("method", "path"), UPDATES)
def test_update_of_the_health_alone_is_refused(operator: Operator, method: str, path: str) -> None:
    operator.register()
    answer = operator.instance(method, path, healthy="false")
    assert (answer.status, "health/instance" in answer.text) == (400, True)
    assert succeeded(operator.instance(method, path, healthy="true", weight="2"))


def test_health_needs_the_cluster_of_the_instance(operator: Operator) -> None:
    """The checks of its own cluster would set the health back."""
    operator.register(ephemeral="false")
    unchecked = {"checkPort": 80, "useInstancePort4Check": "true", "healthChecker": '{"type":"NONE"}'}
    assert succeeded(operator.call("PUT", f"{V1}/cluster", clusterName="c1", **unchecked))
    assert operator.instance("PUT", f"{V1}/health/instance", clusterName="c1", healthy="false").status == 404


def test_disable_waits_for_the_first_registration(timed: Operator, new_node: NodeThread) -> None:
    assert succeeded(timed.instance("PUT", f"{V1}/instance", enabled="false"))
    new_node.advance(seconds=150)
    timed.register()
    assert timed.listed()["hosts"] == []


@pytest.mark.parametrize(("is_repeated", "count"), [(False, 1), (True, 0)])
def test_disable_ends_after_its_instance_unless_repeated(
    timed: Operator, new_node: NodeThread, is_repeated: bool, count: int
) -> None:
    timed.register()
    assert succeeded(timed.instance("PUT", f"{V1}/instance", enabled="false"))
    assert succeeded(timed.instance("DELETE", f"{V1}/instance"))
    new_node.advance(seconds=50)
    if is_repeated:
        assert succeeded(timed.instance("PUT", f"{V1}/instance", enabled="false"))
    new_node.advance(seconds=100)
    timed.register()
    assert len(timed.listed()["hosts"]) == count


def test_batch_finds_instances_of_any_kind_and_cluster(operator: Operator) -> None:
    operator.register(ephemeral="false", clusterName="c1")
    fields = {"metadata": "a=1", "consistencyType": "ephemeral", "instances": json.dumps([{"ip": IP, "port": 80}])}
    for method, metadata in (("PUT", {"a": "1"}), ("DELETE", {})):
        assert operator.call(method, BATCH, **fields).json["data"] == {"updated": [f"{IP}:80:unknown:c1:persist"]}
        assert operator.host()["metadata"] == metadata


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
def test_batch_without_a_registered_instance_is_refused(operator: Operator, method: str) -> None:
    assert operator.call(method, BATCH, metadata="a=1").status == 404
    operator.register()
    answer = operator.call(method, BATCH, metadata="a=1", instances=json.dumps([{"ip": IP, "port": 81}]))
    assert (answer.status, "none of these instances" in answer.text) == (404, True)


def test_batch_cannot_remove_registered_metadata(operator: Operator) -> None:
    operator.register(metadata="a=1")
    answer = operator.call("DELETE", BATCH, metadata="a=1")
    assert (answer.status, "'a' comes from the registration" in answer.text) == (400, True)


@pytest.mark.parametrize("base", ["/nacos/v2/ns", V3, CONSOLE])
def test_removal_that_leaves_the_instance_is_refused(operator: Operator, connection: GrpcConnection, base: str) -> None:
    def refusal(of: Operator, **fields: str) -> str:
        answer = of.instance("DELETE", f"{base}/instance", **fields)
        assert answer.status == 400
        return answer.text

    connection.call("InstanceRequest", phrases.register(operator.name, ip=IP))
    assert "gRPC connection" in refusal(operator)
    assert succeeded(operator.instance("DELETE", f"{base}/instance", port="81"))
    assert succeeded(operator.instance("DELETE", f"{V1}/instance")), "an application removes only its own"
    for kind, other in (("true", "false"), ("false", "true")):
        over_http = Operator(operator.port, phrases.unique("effect"))
        over_http.register(ephemeral=kind)
        assert f"send ephemeral={kind}" in refusal(over_http, ephemeral=other)


@pytest.mark.parametrize(("created", "other"), [("false", "true"), ("true", "false")])
def test_created_service_takes_the_other_kind_after_a_minute(new_node: NodeThread, created: str, other: str) -> None:
    operator = Operator(new_node.port, phrases.unique("effect"))
    assert succeeded(operator.call("POST", f"{V1}/service", ephemeral=created, metadata="team=a"))
    refused = operator.instance("POST", f"{V1}/instance", ephemeral=other)
    assert (refused.status, f"create it with ephemeral={other}" in refused.text) == (400, True)
    new_node.advance(seconds=60)
    operator.register(ephemeral=other)
    assert (operator.detail()["ephemeral"], operator.detail()["metadata"]) == (other == "true", {"team": "a"})
    assert operator.instance("POST", f"{V1}/instance", ephemeral=created, port="81").status == 400


@pytest.mark.parametrize("kind", ["InstanceRequest", "BatchInstanceRequest", "PersistentInstanceRequest"])
def test_id_of_a_grpc_instance_has_its_group(operator: Operator, connection: GrpcConnection, kind: str) -> None:
    instance = {"ip": IP, "port": 80}
    single = phrases.register(operator.name) | {"instance": instance}
    connection.call(kind, phrases.batch(operator.name, [instance]) if "Batch" in kind else single)
    assert operator.host()["instanceId"] == f"{IP}#80#DEFAULT#{operator.grouped}"


def test_udp_push_waits_for_the_acknowledgement(timed: Operator, new_node: NodeThread) -> None:
    def receive() -> tuple[dict[str, Any], Any, list[int]]:
        datagram, sender = listener.recvfrom(65536)
        push = json.loads(datagram)
        return push, sender, [host["weight"] for host in json.loads(push["data"])["hosts"]]

    def change(*weights: int) -> None:
        for weight in weights:
            timed.register(weight=weight, metadata=LONG_LIFE)
            new_node.advance(seconds=0.6)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        listener.settimeout(PATIENCE_S)
        query = {"serviceName": timed.name, "udpPort": listener.getsockname()[1]}
        call_http(timed.port, "GET", phrases.V1_LIST, query, headers={"User-Agent": "Nacos-Java-Client:v1.4.3"})
        push, sender, weights = receive()
        assert weights == [], "a new subscriber gets the list, because its client may discard the response"
        listener.sendto(json.dumps({"type": "push-ack", "lastRefTime": push["lastRefTime"]}).encode(), sender)
        change(1, 2, 3)
        push, sender, weights = receive()
        assert weights == [1]
        listener.sendto(json.dumps({"type": "push-ack", "lastRefTime": push["lastRefTime"]}).encode(), sender)
        assert receive()[2] == [3]
        change(4, 5)
        new_node.advance(seconds=15)
        assert [receive()[2], receive()[2]] == [[5], [5]], "after the limit of the wait; only the newest is repeated"
