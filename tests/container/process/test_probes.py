"""Probes and the health check of the image tell a waiting member from one that serves clients."""

from pathlib import Path

import pytest

from nacos_core.container import health
from support.cluster_process import ask, wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.wire.client import call_http


@pytest.mark.thorough
def test_waiting_member_is_alive_and_names_the_reason(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ports = free_ports(2)
    members = ",".join(f"127.0.0.1:{port}" for port in ports)
    secret = {"NACOS_CORE_CLUSTER_SECRET": "secret of these two members"}
    first, second = (NodeProcess(tmp_path / name, "--cluster", members, environment=secret) for name in "ab")
    first.port, second.port = ports
    monkeypatch.setenv("NACOS_APPLICATION_PORT", str(first.port))
    first.launch()
    try:
        wait_until(lambda: ask(first, "GET", "/health/live") is not None, PATIENCE_S, lambda: first.errors)
        for path in ("/health/live", "/nacos/v3/admin/core/state/liveness"):
            assert call_http(first.port, "GET", path).status == 200
        for path in ("/health", "/health/ready"):
            answer = call_http(first.port, "GET", path)
            assert (answer.status, answer.json["status"]) == (503, "DOWN")
            assert "does not belong to a cluster yet" in answer.json["reason"]
        assert health.main() == 1
        with second:
            wait_until(lambda: health.main() == 0, PATIENCE_S, lambda: first.errors)
        wait_until(
            lambda: "no leader" in call_http(first.port, "GET", "/health").text, PATIENCE_S, lambda: first.errors
        )
    finally:
        first.stop()
