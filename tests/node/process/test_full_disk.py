"""A node with a full disk keeps running; after any other disk error it stops with a clear message. In both cases it
acknowledges only durable writes.
"""

import http.client
import resource
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from support.cluster_process import wait_for_log, wait_until
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import StartNode


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux, to limit the file size of a running process")
def test_failed_write_stops_the_node_without_acknowledgement(start_node: StartNode) -> None:
    node = start_node()
    form = {"group": phrases.GROUP, "content": "x" * 100_000}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form | {"dataId": "before"}).text == "true"
    (segment,) = (node.data / "log").glob("segment-*")
    limit_bytes = segment.stat().st_size + 200_000
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (limit_bytes, limit_bytes))

    acknowledged = ["before"]
    for number in range(20):
        try:
            answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=form | {"dataId": f"after-{number}"})
        except OSError, http.client.HTTPException:
            break  # the node has stopped
        if answer.status != 200:
            break
        acknowledged.append(f"after-{number}")
    assert len(acknowledged) < 20, "the log did not reach the file size limit"
    assert node.process.wait(PATIENCE_S) == 1
    assert "the log cannot be used any more" in node.errors
    assert "Traceback" not in node.errors

    node.start()
    for data_id in acknowledged:
        query = {"dataId": data_id, "group": phrases.GROUP}
        assert call_http(node.port, "GET", phrases.V1_CONFIG, query).status == 200, data_id


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """Mount a file system of 24 MiB as the data folder."""
    place = tmp_path / "node" / "data"
    place.mkdir(parents=True)
    mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", place], capture_output=True, text=True)
    if mounted.returncode:
        pytest.skip("needs root, to mount a file system")
    yield place
    subprocess.run(["umount", "--lazy", place], check=True)


@pytest.mark.external
@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux, for tmpfs")
def test_full_disk_refuses_changes_until_there_is_space(small_disk: Path, start_node: StartNode) -> None:
    ballast = small_disk / "ballast"
    ballast.write_bytes(bytes(8 << 20))
    node = start_node()
    form = {"group": phrases.GROUP, "content": "x" * 2_000_000}

    def publish(data_id: str) -> tuple[int, str]:
        answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=form | {"dataId": data_id})
        return answer.status, answer.text

    acknowledged: list[str] = []
    while publish(f"a-{len(acknowledged)}")[0] == 200:
        acknowledged.append(f"a-{len(acknowledged)}")
    assert 2 <= len(acknowledged) < 12
    status, text = publish("refused")
    assert status >= 500
    assert "disk of this server is full (No space left on device" in text
    instance = {"serviceName": "orders", "ip": "10.0.0.1", "port": "80"}
    assert call_http(node.port, "POST", "/nacos/v1/ns/instance", instance).text == "ok"
    metrics = call_http(node.port, "GET", "/nacos/actuator/prometheus").text
    assert "nacos_core_disk_full 1" in metrics

    ballast.unlink()
    wait_until(lambda: publish("later")[0] == 200, PATIENCE_S, lambda: node.errors)
    ballast.write_bytes(bytes(1 << 20))
    node.kill()
    node.start()
    for data_id in (*acknowledged, "later"):
        query = {"dataId": data_id, "group": phrases.GROUP}
        assert call_http(node.port, "GET", phrases.V1_CONFIG, query).status == 200, data_id
    assert call_http(node.port, "GET", phrases.V1_CONFIG, {"dataId": "refused", "group": phrases.GROUP}).status == 404


@pytest.mark.external
@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux, for tmpfs")
def test_scheduled_backup_leaves_space_for_the_log(small_disk: Path, start_node: StartNode) -> None:
    folder = small_disk / "backups"
    node = start_node("--backup-every", "1s", "--backup-folder", str(folder))
    wait_for_log(node, "must stay free")
    assert list(folder.iterdir()) == []
    form = {"group": phrases.GROUP, "dataId": "a", "content": "x" * 2_000_000}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    metrics = call_http(node.port, "GET", "/nacos/actuator/prometheus").text
    assert "nacos_core_disk_full 0" in metrics
    assert 'nacos_core_backups_total{result="saved"} 0' in metrics
