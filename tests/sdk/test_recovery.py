"""The server crashes and restarts: the clients of every SDK recover, and no data is lost."""

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import pytest

from every_kind import KINDS
from harness import Client, ClientKind, Listener, Subscription, instance, ports, unique
from scenarios import wait_listening, wait_until

if TYPE_CHECKING:
    from support.node_process import NodeProcess


pytestmark = pytest.mark.slow


@dataclass
class Survivors:
    """Two clients of one SDK, with their data from before the crash."""

    alice: Client
    bob: Client
    service: str
    kept: str
    changed: str
    subscription: Subscription
    listener: Listener


def set_up_clients(alice: Client, bob: Client) -> Survivors:
    """Let `alice` register and publish, and `bob` subscribe and listen."""
    alice.wait_ready()
    bob.wait_ready()
    service, kept, changed = unique("service"), unique("kept"), unique("changed")
    assert alice.register(service, instance(7001))
    assert alice.publish(kept, "kept")
    assert alice.publish(changed, "before")
    began = time.monotonic()
    subscription = bob.subscribe(service)
    subscription.wait_for([7001], began)
    return Survivors(alice, bob, service, kept, changed, subscription, bob.listen(changed))


def selected_kinds(request: pytest.FixtureRequest) -> list[ClientKind]:
    """Return the SDKs whose tests were selected and whose tools are installed."""
    mine = [item for item in request.session.items if item.path == request.path and isinstance(item, pytest.Function)]
    kinds = [item.callspec.params["kind"] for item in mine]
    return [kind for kind in KINDS if kind in kinds and not kind.missing_tools()]


@pytest.fixture(scope="module")
def survivors(
    request: pytest.FixtureRequest,
    own_node: NodeProcess,
    command_of: Callable[[ClientKind], list[str]],
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[dict[str, Survivors]]:
    """Start clients of all SDKs, then kill and restart the server."""
    kinds = selected_kinds(request)
    commands = [command_of(kind) for kind in kinds]  # build all programs before starting the first
    folder = tmp_path_factory.mktemp("survivors")
    clients: list[Client] = []
    survivors: dict[str, Survivors] = {}
    try:
        for kind, command in zip(kinds, commands, strict=True):
            pair = [Client(kind, command, own_node.address, folder / f"{kind.name}-{who}") for who in ("alice", "bob")]
            clients += pair
            survivors[kind.name] = set_up_clients(*pair)
        for each in survivors.values():
            wait_listening(own_node.address, each.changed)
        own_node.kill()
        own_node.start()
        yield survivors
    finally:
        for client in clients:
            client.close()


@pytest.mark.sdk
@pytest.mark.timeout(1800)  # the client programs may have to be built
@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.name)
def test_clients_recover_from_a_killed_server(
    kind: ClientKind,
    command_of: Callable[[ClientKind], list[str]],
    own_node: NodeProcess,
    survivors: dict[str, Survivors],
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    command = command_of(kind)
    now = survivors[kind.name]
    newcomer = Client(kind, command, own_node.address, tmp_path_factory.mktemp(kind.name))
    try:
        newcomer.wait_ready()
        assert newcomer.get(now.kept) == "kept"  # a new client has no cache
        assert newcomer.get(now.changed) == "before"
        limit_s = kind.recovery_time.seconds
        wait_until(lambda: ports(newcomer.instances(now.service)) == [7001], limit_s, "registered again")
        wait_until(lambda: bool(now.alice.publish(now.changed, "after")), limit_s, "publishing again")
        began = time.monotonic()
        now.listener.wait_for("after", began - limit_s, 2 * limit_s)
        wait_until(lambda: bool(now.bob.register(now.service, instance(7002))), limit_s, "registering again")
        began = time.monotonic()
        now.subscription.wait_for([7001, 7002], began - limit_s, 2 * limit_s)
    finally:
        newcomer.close()
