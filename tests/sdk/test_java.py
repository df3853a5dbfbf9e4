"""The Java SDK, nacos-client: 1.x uses HTTP and UDP, 2.x and 3.x use gRPC."""

import time
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

import pytest

from harness import GROUP, Allowance, Client, ClientKind, Listener, instance, unique
from java_build import FOLDER, TOOLCHAIN, build
from mcp_scenarios import McpServers
from scenarios import FuzzyWatchesAndLocks, Scenarios, wait_listening, wait_until
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess


def sdk_client(line: str) -> list[str]:
    return build(line, "SdkClient", FOLDER / "SdkClient.java")


NO_METHOD = "the SDK has no such method"
OWN_CHECK = "the SDK refuses the name: it allows only letters, digits and '-'"
LACKS = {"underscores": OWN_CHECK, "publish_beta": NO_METHOD}
BEATS = {
    "preserved.heart.beat.interval": "1000",
    "preserved.heart.beat.timeout": "2000",
    "preserved.ip.delete.timeout": "3000",
}
V1 = ClientKind(
    name="java-1",
    toolchain=TOOLCHAIN,
    build=partial(sdk_client, "v1"),
    lacks={
        "batch_register": NO_METHOD,
        "publish_cas": NO_METHOD,
        "publish_beta": NO_METHOD,
    },
    removal_delay=Allowance(25.0, "expiry 3 s after the last beat instead of 30 s; the server checks every 5 s"),
    victim_metadata=BEATS,
)
V2 = ClientKind(name="java-2", toolchain=TOOLCHAIN, build=partial(sdk_client, "v2"), lacks=LACKS)
V3 = ClientKind(name="java-3", toolchain=TOOLCHAIN, build=partial(sdk_client, "v3"), lacks=LACKS)


class JavaScenarios(Scenarios):
    """Scenarios for operations that only the Java SDKs have."""

    def test_get_and_listen_in_one_call(
        self, server: str, start: Callable[[], Client], alice: Client, bob: Client
    ) -> None:
        carol = self.client_without_poll(start, bob)
        data_id = unique("signed")
        assert alice.publish(data_id, "first")
        assert carol.call("get_and_listen", data_id=data_id, group=GROUP) == "first"
        wait_listening(server, data_id)
        began = time.monotonic()
        assert alice.publish(data_id, "second")
        Listener(carol, data_id, GROUP).wait_for("second", began)


@pytest.mark.slow
class TestJava1(JavaScenarios):
    kind = V1


@pytest.mark.slow
class TestJava2(JavaScenarios):
    kind = V2


class TestJava3(JavaScenarios, FuzzyWatchesAndLocks, McpServers):
    kind = V3
    mcp_notify_delay = Allowance(PATIENCE_S, "the SDK polls every 500 ms, as configured")


@pytest.mark.sdk
@pytest.mark.timeout(600)
def test_fuzzy_watches_and_locks_survive_a_server_crash(
    own_node: NodeProcess,
    command_of: Callable[[ClientKind], list[str]],
    tmp_path_factory: pytest.TempPathFactory,
) -> None:
    folder, command, stem = tmp_path_factory.mktemp("killed"), command_of(V3), unique("outlives")
    clients = [Client(V3, command, own_node.address, folder / who) for who in ("alice", "bob")]
    try:
        alice, bob = (client.wait_ready() for client in clients)
        assert alice.lock(stem)
        services, configs = bob.watch("services", f"{stem}*"), bob.watch("configs", f"{stem}*")
        own_node.kill()
        own_node.start()
        began, limit_s = time.monotonic(), V3.recovery_time.seconds

        def has_reached_bob() -> bool:
            """Register repeatedly: the SDK may reconnect twice, and loses a registration between the two times."""
            alice.register(f"{stem}-a", instance(7001))
            return any(event["name"] == f"{stem}-a" for event in bob.events("watch", began))

        wait_until(has_reached_bob, 2 * limit_s, "the new service")
        wait_until(lambda: bool(alice.publish(f"{stem}-b", "1")), limit_s, "publishing again")
        services.wait_for("ADD_SERVICE", f"{stem}-a", began, 2 * limit_s)
        configs.wait_for("ADD_CONFIG", f"{stem}-b", began, 2 * limit_s)
        assert not bob.lock(stem)
        assert bob.unlock(stem)
    finally:
        for client in clients:
            client.close()
