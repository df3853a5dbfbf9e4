"""Clients of all SDKs use one server at the same time: they find each other and receive the same changes."""

import time
from collections.abc import Callable, Iterator

import pytest

from every_kind import KINDS
from harness import PAUSE_S, Client, ClientKind, instance, unique
from scenarios import wait_listening

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def everyone(
    server: str, command_of: Callable[[ClientKind], list[str]], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[list[Client]]:
    commands = [(kind, command_of(kind)) for kind in KINDS]
    clients = [Client(kind, command, server, tmp_path_factory.mktemp(kind.name)) for kind, command in commands]
    try:
        yield [client.wait_ready() for client in clients]
    finally:
        for client in clients:
            client.close()


@pytest.mark.sdk
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_all_sdks_find_each_other_and_see_a_removal(everyone: list[Client]) -> None:
    service = unique("together")
    ports = [7001 + number for number in range(len(everyone))]
    for client, port in zip(everyone, ports, strict=True):
        assert client.register(service, instance(port))
    subscriptions = []
    for client in everyone:
        began = time.monotonic()
        subscriptions.append(client.subscribe(service))
        subscriptions[-1].wait_for(ports, began)
    began = time.monotonic()
    assert everyone[-1].deregister(service, instance(ports[-1]))
    for subscription in subscriptions:
        subscription.wait_for(ports[:-1], began)


@pytest.mark.sdk
@pytest.mark.timeout(1800)
def test_configurations_of_each_sdk_reach_all_others(server: str, everyone: list[Client]) -> None:
    watched = unique("watched")
    assert everyone[0].publish(watched, "first")
    listeners = [client.listen(watched) for client in everyone]
    for publisher in everyone:
        data_id = unique("published")
        assert publisher.publish(data_id, f"grüße from {publisher.kind.name}")
        for reader in everyone:
            assert reader.get(data_id) == f"grüße from {publisher.kind.name}"
    wait_listening(server, watched, len(everyone))
    for publisher in everyone:
        began = time.monotonic()
        assert publisher.publish(watched, publisher.kind.name)
        for listener in listeners:
            listener.wait_for(publisher.kind.name, began)
        time.sleep(PAUSE_S)
