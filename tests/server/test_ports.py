"""The ports of test nodes belong to one test, even while its nodes are down."""

import subprocess
import sys

from support import ports
from support.paths import TESTS


def test_ports_of_different_nodes_never_overlap() -> None:
    used = [port + offset for port in ports.PORTS for offset in (*ports.PORTS_OF_A_NODE, ports.RESERVATION_OFFSET)]
    assert len(set(used)) == len(used)


def test_unused_port_is_not_given_to_another_process() -> None:
    [port] = ports.free_ports(1)
    code = f"from support import ports; ports.PORTS = [{port}]; ports.free_ports(1)"
    other = subprocess.run([sys.executable, "-c", code], cwd=TESTS, capture_output=True, text=True)
    assert "no free ports" in other.stderr
