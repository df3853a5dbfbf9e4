"""Clients that log in as a user have the permissions of that user."""

import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

import nacos_core
import test_go
import test_java
import test_node
from harness import Client, ClientError, ClientKind, instance, ports, unique
from scenarios import wait_listening
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.slow import slow_after

pytestmark = [pytest.mark.sdk, pytest.mark.timeout(600)]
NAMESPACE = "dev"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path_factory.mktemp("guarded"), "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="module")
def accounts(node: NodeProcess) -> Accounts:
    """Create a reader and a writer of one namespace."""
    made = Accounts(node.port)
    made.add("reader", dev="r")
    made.add("writer", dev="rw")
    return made


@pytest.mark.parametrize(
    "kind",
    slow_after(2, [test_java.V3, test_node.TestNode.kind, test_go.TestGo.kind]),
    ids=lambda kind: kind.name,
)
def test_reader_can_read_and_listen_but_not_write(
    node: NodeProcess,
    accounts: Accounts,
    command_of: Callable[[ClientKind], list[str]],
    kind: ClientKind,
    tmp_path: Path,
) -> None:
    command = command_of(kind)

    def start(user: str) -> Client:
        login = {"CLIENT_USERNAME": user, "CLIENT_PASSWORD": f"password of {user}", "CLIENT_NAMESPACE": NAMESPACE}
        return Client(kind, command, node.address, tmp_path / user, login)

    clients = [start("writer"), start("reader")]
    try:
        writer, reader = (client.wait_ready() for client in clients)
        data_id, service = unique("guarded"), unique("guarded")
        assert writer.publish(data_id, "first")
        assert writer.register(service, instance(7001))
        assert reader.get(data_id) == "first"
        assert ports(reader.instances(service)) == [7001]
        listener = reader.listen(data_id)
        wait_listening(node.address, data_id, namespaceId=NAMESPACE, accessToken=accounts.token)
        assert not succeeds(lambda: reader.publish(data_id, "stolen"))
        assert not succeeds(lambda: reader.register(service, instance(7002)))
        began = time.monotonic()
        assert writer.publish(data_id, "second")
        listener.wait_for("second", began)
        assert reader.get(data_id) == "second"
        assert ports(writer.instances(service)) == [7001]
    finally:
        for client in clients:
            client.close()


@pytest.mark.slow
def test_java_that_forgets_its_listeners_gets_the_change_although_it_shows_no_login(
    node: NodeProcess, accounts: Accounts, command_of: Callable[[ClientKind], list[str]], tmp_path: Path
) -> None:
    """The client's own timer would repair it only after three minutes."""
    kind, data_id = test_java.V3, unique("forgotten")
    login = {"CLIENT_USERNAME": "reader", "CLIENT_PASSWORD": "password of reader", "CLIENT_NAMESPACE": NAMESPACE}
    with closing(Client(kind, command_of(kind), node.address, tmp_path, login)) as reader:
        listener = reader.wait_ready().listen(data_id)
        wait_listening(node.address, data_id, namespaceId=NAMESPACE, accessToken=accounts.token)
        assert reader.call("lose_next_race")
        node.kill()
        node.start()
        began = time.monotonic()
        with nacos_core.connect(
            node.address, username="writer", password="password of writer", namespace=NAMESPACE
        ) as writer:
            writer.config.publish(data_id, "after the restart")
        print(f"the application had it after {listener.wait_for('after the restart', began, PATIENCE_S):.1f} s")


def succeeds(call: Callable[[], object]) -> bool:
    """Return False if the SDK reports a failure, as a result or as an error."""
    try:
        return bool(call())
    except ClientError:
        return False
