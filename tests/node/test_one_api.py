"""Code moves between a remote node, an embedded node and an embedded cluster, with or without an event loop."""

import inspect
import subprocess
import sys
from contextlib import AsyncExitStack, ExitStack
from dataclasses import dataclass

import anyio
import pytest

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport
from support.node_thread import NodeThread
from support.paths import ROOT
from support.patience import PATIENCE_S

PATIENT = {"request_timeout_seconds": PATIENCE_S}


@dataclass
class Shop:
    currency: str


async def take(result):
    """Return the result of a call of either client: after `await`, as a list, or from within its block."""
    if inspect.isawaitable(result):
        return await result
    if hasattr(result, "__aenter__"):
        async with result as entered:
            return await anext(entered) if hasattr(entered, "__anext__") else entered
    if hasattr(result, "__enter__"):
        with result as entered:
            return next(entered) if hasattr(entered, "__next__") else entered
    if hasattr(result, "__aiter__"):
        return [each async for each in result]
    return list(result) if inspect.isgenerator(result) else result


CALLS = [
    (lambda it: it.config.publish("a.yaml", "currency: EUR", message="first"), lambda md5: len(md5) == 32),
    (lambda it: it.config.get("a.yaml"), lambda config: config.text == "currency: EUR"),
    (lambda it: it.config.watch("a.yaml"), lambda config: config.text == "currency: EUR"),
    (lambda it: it.config.live("a.yaml", Shop), lambda settings: settings.value == Shop("EUR")),
    (lambda it: it.config.set("b.yaml", "currency: USD"), lambda change: change.id),
    (lambda it: it.keys.get("b.yaml", "currency"), lambda key: key.value == "USD"),
    (lambda it: it.config.list(), lambda found: sorted(each.data_id for each in found) == ["a.yaml", "b.yaml"]),
    (lambda it: it.config.history("b.yaml"), lambda events: len(events) == 1),
    (lambda it: it.config.remove("b.yaml"), lambda _: True),
    (lambda it: it.config.get("b.yaml"), lambda config: config is None),
    (lambda it: it.naming.register("orders", "10.0.0.7", 80), lambda nothing: nothing is None),
    (lambda it: it.naming.list("orders"), lambda service: [each.ip for each in service.hosts] == ["10.0.0.7"]),
    (lambda it: it.naming.select_one("orders"), lambda instance: instance.port == 80),
    (lambda it: it.naming.subscribe("orders"), lambda service: len(service.hosts) == 1),
    (lambda it: it.naming.names(), lambda names: names == ["orders"]),
    (lambda it: it.locks.hold("job"), lambda lock: lock.token > 0),
    (ServiceTransport, lambda transport: isinstance(transport, ServiceTransport)),
    (lambda it: it.naming.deregister("orders", "10.0.0.7", 80), lambda nothing: nothing is None),
    (lambda it: it.naming.list("orders"), lambda service: not service.hosts),
]


async def make_calls(client):
    for number, (call, is_right) in enumerate(CALLS):
        result = call(client)
        result = result if call is ServiceTransport else await take(result)
        assert is_right(result), (number, result)


@pytest.mark.parametrize("program", ["trio", "asyncio", "blocking"])
@pytest.mark.parametrize("place", ["remote", "node", pytest.param("cluster", marks=pytest.mark.thorough)])
def test_same_calls_work_everywhere(place, program, tmp_path):
    opening = {"node": nacos_core.open_node, "cluster": nacos_core.open_cluster}.get(place)

    async def work():
        async with AsyncExitStack() as blocks:
            nodes = opening and await blocks.enter_async_context(opening())
            opened = nodes.client(**PATIENT) if nodes else nacos_core.open_client(remote.url, **PATIENT)
            await make_calls(await blocks.enter_async_context(opened))

    with ExitStack() as stack:
        remote = None if opening else stack.enter_context(NodeThread(tmp_path))
        if program != "blocking":
            return anyio.run(work, backend=program)
        nodes = opening and stack.enter_context(opening())
        client = stack.enter_context(nodes.client(**PATIENT) if nodes else nacos_core.connect(remote.url, **PATIENT))
        with pytest.raises(StopIteration):  # nothing is awaited, so no event loop is needed
            make_calls(client).send(None)
        return None


def list_names(owner):
    return {name for name in dir(owner) if not name.startswith("_")}


@pytest.mark.thorough
def test_blocking_and_asynchronous_clusters_take_each_others_results():
    async def work():
        async with nacos_core.open_cluster() as cluster:
            await cluster.kill(leader := await cluster.leader(PATIENCE_S))
            with pytest.raises(KeyError, match="is not running"):
                await cluster.kill(leader)
            assert await cluster.restart(leader) is cluster[leader] is cluster[cluster.number_of(leader)]
            return list_names(cluster), list_names(cluster[0])

    of_cluster, of_node = anyio.run(work)
    with nacos_core.open_cluster() as cluster:
        cluster.kill(leader := cluster[cluster.leader(PATIENCE_S)])
        assert leader not in cluster.nodes
        assert cluster.start(leader) == cluster[leader] == cluster.nodes[cluster.number_of(leader)]
        with pytest.raises(KeyError, match="a number below 3"):
            cluster.kill(3)
        assert of_cluster - list_names(cluster) == set()
        for_this_project = {"abandon", "cluster", "hub", "identity", "process_events", "pushes", "raft", "standing"}
        assert of_node - list_names(cluster[0]) == {*for_this_project, "log_clock", "state_machine", "serve_stream"}


def test_blocking_node_has_the_direct_way():
    with nacos_core.open_node(port=None) as node:
        node.config.publish("a", "1")
        node.naming.register("orders", "10.0.0.7", 80)
        assert (node.config.get("a").text, node.locks.acquire("job") > 0) == ("1", True)
        node.drain()
        assert not node.naming.list("orders").hosts


@pytest.mark.parametrize("path", ["config.live", "config.watch", "naming.names", "locks.hold", "keys", "changes"])
def test_name_of_the_client_points_to_the_client(path):
    def look_up(node):
        *parts, name = path.split(".")
        owner = getattr(node, parts[0]) if parts else node
        with pytest.raises(AttributeError, match=rf"node\.client\(\), and use client\.{path}$"):
            getattr(owner, name)
        with pytest.raises(AttributeError, match=r"has no attribute 'misspelled'$"):
            _ = owner.misspelled

    with nacos_core.open_node(port=None) as node:
        look_up(node)
        look_up(node._node)


def test_argument_of_the_client_points_to_the_client():
    with nacos_core.open_node(port=None) as node, pytest.raises(TypeError, match=r"'message'.*node\.client\(\)"):
        node.config.publish("a", "1", message="why")


@pytest.mark.parametrize("kind", [nacos_core.Client, nacos_core.BlockingClient])
def test_class_of_a_client_points_to_connect(kind):
    with pytest.raises(TypeError, match=r"nacos_core\.connect"):
        kind("127.0.0.1:8848")


@pytest.mark.parametrize(
    ("settings", "text"),
    [
        ({"host": "0.0.0.0"}, "authentication with auth=True, or accept the risk with insecure=True."),
        ({"host": "0.0.0.0", "auth": "console"}, 'no login with auth="console": anyone'),
        ({"heartbeat_ms": 900}, "heartbeat_ms=900 must be at most half of election_timeout_ms=500,"),
        ({"tls_cert": "a.pem"}, "`tls_cert` and `tls_key` belong together"),
        ({"admin_password": "a", "password_min_length": 8}, "`admin_password` is shorter than password_min_length=8"),
        ({"backup_every": "1h"}, "need both `backup_every` and `backup_folder`"),
        ({"join": "127.0.0.1:1", "port": 0}, "port=0 selects a random port"),
        ({"cluster": "127.0.0.1:1", "join": "127.0.0.1:2"}, "`cluster` creates a cluster and `join` enters"),
        ({"port": "abc"}, "port = 'abc': must be a whole number"),
        ({"port": 70000}, "port = 70000: must be a whole number"),
        ({"push_merge_ms": "soon"}, "push_merge_ms = 'soon': must be a number"),
    ],
)
def test_errors_name_arguments(settings, text):
    with pytest.raises(nacos_core.SettingsError) as caught, nacos_core.open_node(**settings):
        pass
    assert (text in str(caught.value), "--" in str(caught.value)) == (True, False), caught.value


def test_error_of_a_cluster_names_its_argument():
    opening = nacos_core.open_cluster(election_timeout_ms="x")
    with pytest.raises(nacos_core.SettingsError, match="election_timeout_ms = 'x'"), opening:
        pass


@pytest.mark.thorough
def test_cluster_outlasts_the_loss_of_each_leader():
    with nacos_core.open_cluster() as cluster, cluster.client(request_timeout_seconds=PATIENCE_S) as client:
        for number in range(4):
            cluster.kill(cluster.leader(PATIENCE_S))
            cluster.leader(PATIENCE_S)
            client.config.publish("round", str(number))
            cluster.start_all()
        assert client.config.get("round").text == "3"


def test_second_start_points_to_the_recipes(tmp_path):
    with nacos_core.open_node(data=tmp_path) as node:
        for same in ({"data": tmp_path}, {"port": node.http_port}):
            errors = (nacos_core.StartError, nacos_core.LogError)
            with pytest.raises(errors, match=r"reloader.*docs/reference/embedding\.md$"), nacos_core.open_node(**same):
                pass


@pytest.mark.external  # mypy
@pytest.mark.timeout(600)
def test_type_checker_knows_the_readme_and_the_settings(tmp_path):
    readme = (ROOT / "README.md").read_text().partition("```python\n")[2].partition("```")[0]
    wrong = [
        'open_node(tls_crt="a")',
        'open_node(threads="two")',
        'open_cluster(log_format="xml")',
        "open_cluster(port=1)",
    ]
    right = 'open_node(cluster=["a:1"], backup_every="1h", tls_cert="a.pem", cluster_secret="s")'
    (tmp_path / "readme.py").write_text(readme)
    (tmp_path / "wrong.py").write_text("\n".join(["from nacos_core import open_cluster, open_node", *wrong, right]))
    command = [sys.executable, "-m", "mypy", "--no-error-summary", *sorted(tmp_path.glob("*.py"))]
    lines = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout.splitlines()
    places = [line.partition(": error")[0].rpartition("/")[2] for line in lines if ": error" in line]
    assert places == [f"wrong.py:{number}" for number in range(2, 6)], lines
