"""A node takes no port on which another server answers, and runs no cluster that its system does not support."""

import socket
from pathlib import Path

import pytest

import nacos_core
from nacos_core.errors import SettingsError, StartError
from nacos_core.node import run_node
from nacos_core.settings import Settings
from nacos_core.system.listeners import open_listener
from nacos_core.system.platforms import PLATFORM
from support.ports import free_ports

FORGOTTEN = "another server answers there, such as a forgotten Nacos"


@pytest.mark.parametrize("offset", [0, 1000])
async def test_node_refuses_a_port_that_the_system_would_share(offset: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """With SO_REUSEPORT, Linux allows the second listener as macOS and Windows do."""
    monkeypatch.setattr(PLATFORM, "allow_restart", lambda it: it.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1))
    (port,) = free_ports(1)
    with (
        socket.create_server(("127.0.0.1", port + offset), reuse_port=True),
        pytest.raises(StartError, match=f"port {port + offset}: .*{FORGOTTEN}"),
    ):
        async with nacos_core.open_node(port=port):
            pass


def test_wildcard_address_is_probed_on_loopback() -> None:
    with socket.create_server(("127.0.0.1", 0)) as other, pytest.raises(OSError, match=FORGOTTEN):
        open_listener((socket.AF_INET, "0.0.0.0"), other.getsockname()[1], 1)


def test_restart_gets_its_port_while_old_connections_remain() -> None:
    place = (socket.AF_INET, "127.0.0.1")
    with open_listener(place, 0, 1) as first:
        address = first.getsockname()
        first.setblocking(True)
        client = socket.create_connection(address)
        first.accept()[0].close()
    with client, open_listener(place, address[1], 1) as second:
        assert second.getsockname() == address


@pytest.mark.thorough
async def test_cluster_of_machines_is_refused_where_untested(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(PLATFORM, "runs_clusters_of_machines", False)
    settings = Settings(port=8848, data=tmp_path / "data", cluster="127.0.0.1:8848,other.invalid:8848")
    with pytest.raises(SettingsError, match="a cluster of several Windows machines is not supported"):
        async with run_node(settings):
            pass
    assert not (tmp_path / "data").exists()
    async with nacos_core.open_cluster(2):
        pass
