"""Each official client works behind a balancer that passes only the HTTP port, with the setting of the manual."""

import time
from contextlib import closing

import pytest

import test_java
import test_python
from every_kind import KINDS
from harness import Client, instance, unique
from scenarios import wait_listening
from windows.relay import Relay

pytestmark = [pytest.mark.sdk, pytest.mark.timeout(1800)]
ONE_PORT = {"CLIENT_USES_ONE_PORT": "1", "JAVA_TOOL_OPTIONS": "-Dnacos.server.grpc.port.offset=0"}
OLDER = (test_java.V1, test_java.V2, test_python.TestPython2.kind)


@pytest.mark.parametrize(
    "kind",
    [pytest.param(each, id=each.name, marks=[pytest.mark.slow] if each in OLDER else []) for each in KINDS],
)
def test_client_needs_only_the_http_port(kind, command_of, server, tmp_path):
    service, data_id = unique("service"), unique("data")
    with Relay(server) as relay, closing(Client(kind, command_of(kind), relay.address, tmp_path, ONE_PORT)) as client:
        client.wait_ready()
        began = time.monotonic()
        assert client.register(service, instance(7001))
        client.subscribe(service).wait_for([7001], began)

        assert client.publish(data_id, "first")
        listener = client.listen(data_id)
        wait_listening(server, data_id)
        assert client.publish(data_id, "second")
        listener.wait_for("second", began)
