"""A single node lists its ephemeral instances immediately after a crash."""

import time
from typing import TYPE_CHECKING

from nacos_core.consensus.distro.saved_instances import INSTANCES_FILE
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess, StartNode


def listed(node: NodeProcess) -> list[int]:
    return phrases.ports(call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": "orders"}).json["hosts"])


def test_instances_are_listed_after_kill_9(start_node: StartNode) -> None:
    node = start_node()
    for port in ("80", "81"):
        form = {"serviceName": "orders", "ip": "10.0.0.1", "port": port}
        assert call_http(node.port, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
    saved, end = node.data / INSTANCES_FILE, time.monotonic() + 60
    # Each record contains its address three times.
    while not saved.exists() or saved.read_bytes().count(b"10.0.0.1") < 6:
        assert time.monotonic() < end, "the instances were not saved"
        time.sleep(0.01)
    node.kill()
    node.start()
    assert listed(node) == [80, 81]
