"""Notifications for systemd, received by a socket of the test instead of systemd."""

import signal
import socket
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core.system.service_manager import notify
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import StartNode


def test_node_notifies_service_manager_when_ready_and_stopping(start_node: StartNode, tmp_path: Path) -> None:
    path = str(tmp_path / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(path)
        manager.settimeout(PATIENCE_S)
        node = start_node(environment={"NOTIFY_SOCKET": path})
        assert manager.recv(1000).decode() == f"READY=1\nSTATUS=serving clients on port {node.port}"
        assert node.end(signal.SIGTERM)[0] == 0
        assert manager.recv(1000) == b"STOPPING=1"


def test_notification_without_listener_only_logs_a_warning(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "missing"))
    notify("READY=1")
    assert "cannot notify the service manager" in caplog.text
