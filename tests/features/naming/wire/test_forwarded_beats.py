"""HTTP clients of a cluster of two register, beat and deregister at the node that is not responsible for them."""

from collections.abc import AsyncIterator, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any

import pytest
import trio

import nacos_core
from nacos_core.consensus.distro.forwarding import Forward, Forwarded
from support.patience import PATIENCE_S
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from nacos_core.consensus.peers.handshake import Identity


REGISTER = ("POST", "/nacos/v1/ns/instance")
BEAT = ("PUT", "/nacos/v1/ns/instance/beat")
DEREGISTER = ("DELETE", "/nacos/v1/ns/instance")
REGISTER_V3 = ("POST", "/nacos/v3/client/ns/instance")
DEREGISTER_V3 = ("DELETE", "/nacos/v3/client/ns/instance")
IP = "10.1.1.1"


@pytest.fixture
async def cluster() -> AsyncIterator[nacos_core.EmbeddedCluster]:
    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(2) as cluster:
            ids = [node.identity.node_id for node in cluster.nodes]
            for node, own_id in zip(cluster.nodes, ids, strict=True):
                node._hub.distro.set_members(ids, own_id=own_id)
            yield cluster


async def ask(node: nacos_core.Node, endpoint: tuple[str, str], **form: Any) -> HttpAnswer:
    assert node.http_port is not None
    call = partial(call_http, node.http_port, *endpoint, form={"serviceName": "orders", "ip": IP, **form})
    return await trio.to_thread.run_sync(call)


def ports_of(asked: nacos_core.Node, responsible: nacos_core.Node) -> Iterator[int]:
    """Yield ports at which, according to `asked`, the address belongs to the other node `responsible`."""
    wanted = responsible.identity.node_id
    return (port for port in range(1, 1000) if asked._hub.distro.responsible(IP, port) == wanted)


def ports_at(node: nacos_core.Node) -> list[int]:
    return [host.port for host in node.naming.list("orders").hosts]


def comparable(answer: HttpAnswer) -> tuple[int, dict[str, str], bytes]:
    headers = {name: "" if name == "date" else value for name, value in answer.headers.items()}
    return answer.status, headers, answer.content


def record_forwarded(node: nacos_core.Node) -> list[bytes]:
    """Return a list that receives every request that other nodes forward to this node from now on."""
    requests: list[bytes] = []
    assert node.cluster is not None
    answer = node.cluster._peers.callbacks.requests[Forward]

    def record(peer: Identity, question: Forward) -> Any:
        requests.append(question.request)
        return answer(peer, question)

    node.cluster.answer(Forward, record)
    return requests


async def test_request_at_the_wrong_node_is_forwarded(cluster: nacos_core.EmbeddedCluster) -> None:
    wrong, right = cluster.nodes
    port = next(ports_of(wrong, right))
    forwarded = record_forwarded(right)
    steps: list[tuple[tuple[str, str], dict[str, Any], str, list[int]]] = [
        (BEAT, {}, "20404", []),
        (REGISTER, {"metadata": "a=1"}, "ok", [port]),
        (BEAT, {}, "10200", [port]),
        (REGISTER_V3, {"heartBeat": "true"}, "success", [port]),
        (DEREGISTER, {}, "ok", []),
        (REGISTER_V3, {"heartBeat": "true"}, "not found", []),
        (BEAT, {"beat": f'{{"ip":"{IP}","port":{port}}}'}, "10200", [port]),
        (DEREGISTER_V3, {}, "success", []),
    ]
    for number, (what, form, text, ports) in enumerate(steps, 1):
        answer = await ask(wrong, what, port=port, **form)
        assert text in answer.text, what
        assert ports_at(right) == ports, what
        assert len(forwarded) == number
    answer = await ask(wrong, REGISTER, port=port, weight=-1)
    assert (answer.status, len(forwarded)) == (400, len(steps)), "the first node refuses invalid parameters itself"


@pytest.mark.thorough
async def test_responses_are_identical_at_both_nodes(cluster: nacos_core.EmbeddedCluster) -> None:
    wrong, right = cluster.nodes
    port = next(ports_of(wrong, right))
    forwarded = record_forwarded(right)
    cases: list[tuple[tuple[str, str], dict[str, Any]]] = [
        (BEAT, {}),
        (REGISTER, {}),
        (BEAT, {}),
        (REGISTER_V3, {}),
        (REGISTER_V3, {"heartBeat": "true"}),
        (DEREGISTER, {}),
        (DEREGISTER_V3, {}),
        (BEAT, {"beat": f'{{"ip":"{IP}","port":{port},"weight":-1}}'}),
    ]
    for what, form in cases:
        assert comparable(await ask(wrong, what, port=port, **form)) == comparable(
            await ask(right, what, port=port, **form)
        ), what
    assert len(forwarded) == len(cases)


@pytest.mark.thorough
async def test_request_is_handled_locally_if_the_owner_is_down(cluster: nacos_core.EmbeddedCluster) -> None:
    left, gone = cluster.nodes
    ports = ports_of(left, gone)
    steps = (BEAT, REGISTER, BEAT, DEREGISTER)
    forwarded = record_forwarded(gone)
    port = next(ports)
    there = [comparable(await ask(left, what, port=port)) for what in steps]
    assert there[2][2] != there[0][2], "the second beat finds the registration"
    assert len(forwarded) == len(steps)
    await cluster.kill(1)
    port = next(ports)
    here = []
    for what, is_there in zip(steps, (False, True, True, False), strict=True):
        here.append(comparable(await ask(left, what, port=port)))
        assert (port in ports_at(left)) == is_there
    assert here == there


@pytest.mark.thorough
async def test_unresponsive_owner_delays_a_request_by_one_second(cluster: nacos_core.EmbeddedCluster) -> None:
    left, silent = cluster.nodes
    port = next(ports_of(left, silent))
    assert silent.cluster is not None

    async def never_respond(peer: Identity, question: Forward) -> Forwarded:
        await trio.sleep_forever()
        raise AssertionError

    silent.cluster.answer(Forward, never_respond)
    started = trio.current_time()
    assert (await ask(left, REGISTER, port=port)).text == "ok"
    assert 0.9 < trio.current_time() - started < 15
    assert ports_at(left) == [port]


@pytest.mark.thorough
async def test_forwarded_registration_notifies_subscribers(
    cluster: nacos_core.EmbeddedCluster,
) -> None:
    wrong, right = cluster.nodes
    port = next(ports_of(wrong, right))
    async with right.naming.subscribe("orders") as states:
        async for service in states:
            if [host.port for host in service.hosts] == [port]:
                break
            assert service.hosts == ()
            assert (await ask(wrong, REGISTER, port=port)).text == "ok"
