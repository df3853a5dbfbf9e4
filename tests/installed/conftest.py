"""What users do with an installed wheel, on each system. These tests need only `requirements.txt`, and no shell."""

from pathlib import Path

import pytest

from support.ports import free_ports


@pytest.fixture(autouse=True)
def address(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """The address for the nodes, clients and commands of the test. They run in a folder with a difficult name."""
    (port,) = free_ports(1)
    monkeypatch.setenv("NACOS_CORE_PORT", str(port))
    monkeypatch.setenv("NACOS_CORE_SERVER", f"127.0.0.1:{port}")
    (tmp_path / "配置 é").mkdir()
    monkeypatch.chdir(tmp_path / "配置 é")
    return f"127.0.0.1:{port}"
