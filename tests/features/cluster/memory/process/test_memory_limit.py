"""Real members with limited memory, and as much stored data as they accept. With ``-s`` the peaks are printed."""

import io
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
import zipfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlencode

import pytest

from support.cluster_process import (
    ClusterProcess,
    ask,
    is_published,
    is_running,
    wait_for_log,
    wait_ready,
    wait_until,
)
from support.node_process import COMMAND, WITHOUT_TRAILING_ENTRIES, NodeProcess
from support.patience import PATIENCE_S
from support.slow import slow_after
from support.wire import phrases

pytestmark = [pytest.mark.thorough, pytest.mark.skipif(sys.platform != "linux", reason="needs Linux, for ulimit -d")]

MIB = 1024 * 1024
SMALLEST_MIB = 128
FULL = b"memory for stored data is full"


def with_limit(mebibytes: int) -> list[str]:
    """`ulimit -d` stands for a container. Unlike that, it counts whole stacks, and a busy machine needs more threads.

    Stacks of 8 MiB would take up to a third of the smallest members' memory, although the node does not use them.
    """
    stacks = "ulimit -s 1024; " if mebibytes == SMALLEST_MIB else ""
    return [
        "sh",
        "-c",
        f'{stacks}ulimit -d {mebibytes * 1024}; exec "$@"',
        "sh",
        sys.executable,
        "-c",
        WITHOUT_TRAILING_ENTRIES,
    ]


def send(node: NodeProcess, path: str, body: bytes | None = None, type: str = "application/json") -> tuple[int, bytes]:
    request = urllib.request.Request(f"http://{node.address}{path}", body, {"Content-Type": type})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


class Write(NamedTuple):
    """A POST request that adds one item."""

    path: str
    body: bytes
    type: str = "application/x-www-form-urlencoded"


def write_config(size: int, number: int) -> Write:
    named = {"dataId": f"c{number}", "group": phrases.GROUP}
    return Write(phrases.V1_CONFIG, f"{urlencode(named)}&content={os.urandom(size // 2).hex()}".encode())


def write_instance(number: int) -> Write:
    named = {"serviceName": f"s{number}", "ip": f"10.0.{number >> 8 & 255}.{number & 255}", "port": "80"}
    return Write("/nacos/v1/ns/instance", urlencode(named | {"ephemeral": "false"}).encode())


def write_skill(files_count: int, size: int, number: int) -> Write:
    with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
        archive.writestr("SKILL.md", f"---\nname: s{number}\ndescription: d\n---\ntext")
        for each in range(files_count):
            archive.writestr(f"{each}.txt", os.urandom(size // 2).hex())
    head = b'--b\r\nContent-Disposition: form-data; name="file"; filename="s.zip"\r\n\r\n'
    body = head + packed.getvalue() + b"\r\n--b--\r\n"
    return Write("/nacos/v3/admin/ai/skills/upload", body, "multipart/form-data; boundary=b")


class Kind(NamedTuple):
    """A kind of data that fills the members."""

    build: Callable[[int], Write]
    """Returns the request for the item with a number."""
    clients_count: int = 1
    """Clients that write at once, and so share the syncs of the log."""
    memory_mib: int = 256
    """Less memory is full sooner, and has less to spare, because the program itself needs the same."""


KINDS = {
    "2-MB-configurations": Kind(partial(write_config, 2_000_000), 3),
    "encrypted-2-MB": Kind(partial(write_config, 2_000_000), 3),
    # Old versions are never the cause of a refusal, so new configurations follow when they have filled the room.
    "10-MB-versions": Kind(lambda number: write_config(10_000_000, max(number, 12))),
    "small-configurations": Kind(partial(write_config, 100), 300, SMALLEST_MIB),
    "persistent-instances": Kind(write_instance, 300, SMALLEST_MIB),
    "large-skills": Kind(partial(write_skill, 4, 1_000_000)),
    "small-files": Kind(partial(write_skill, 900, 20)),
}


def fill(nodes: list[NodeProcess], build: Callable[[int], Write], clients_count: int) -> None:
    """Write through all members in rounds, until each client has been refused."""
    numbers = itertools.count()
    with ExitStack() as stack:
        clients = [
            stack.enter_context(closing(HTTPConnection(node.address, timeout=PATIENCE_S)))
            for node in itertools.islice(itertools.cycle(nodes), clients_count)
        ]
        while clients:
            for client in clients:
                write = build(number := next(numbers))
                assert number < 200_000, "nothing is refused"
                client.request("POST", write.path, write.body, {"Content-Type": write.type})
            clients = [client for client in clients if FULL not in client.getresponse().read()]


def read_mib(node: NodeProcess, field: str) -> int:
    return int(re.findall(rf"{field}:\s+(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[0]) // 1024


def read_metric(node: NodeProcess, name: str) -> float:
    return float(re.findall(rf"\nnacos_core_{name} (\S+)", send(node, "/nacos/actuator/prometheus")[1].decode())[0])


def take_snapshot(node: NodeProcess) -> None:
    body = json.dumps({"command": "doSnapshot"}).encode()
    wait_until(lambda: send(node, "/nacos/v3/admin/core/ops/raft", body)[0] == 200, PATIENCE_S, lambda: node.errors)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("kind", slow_after(1, KINDS))
def test_full_cluster_survives_snapshot_backup_repair_and_start(kind: str, tmp_path: Path) -> None:
    build, clients_count, memory_mib = KINDS[kind]
    keys = ["--data-key-file", str(tmp_path / "keys")] if kind.startswith("encrypted") else []
    if keys:
        subprocess.run([*COMMAND, "key", "new", keys[1]], check=True, capture_output=True)
    options = ("--threads", "1", "--election-timeout-ms", "5000", *keys)
    with ClusterProcess(tmp_path, *options) as cluster:

        def note_peak(step: str) -> None:
            assert all(map(is_running, cluster.nodes)), [node.errors for node in cluster.nodes]
            print(f"{kind}: peak of {step}: {max(read_mib(node, 'VmHWM') for node in cluster.nodes)} MiB")
            for node in cluster.nodes:
                Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the peak

        for node in cluster.nodes:
            node._command = with_limit(memory_mib)
        cluster.start()
        note_peak("empty")
        leader, (follower, _) = cluster.leader(), cluster.followers()
        fill(cluster.nodes, build, clients_count)
        note_peak("writes")
        stored = read_metric(leader, "stored_bytes")
        assert {SMALLEST_MIB: 15, 256: 40}[memory_mib] < stored / MIB <= memory_mib / 4
        print(f"{kind}: stored: {stored / MIB:.0f} MiB, in use: {read_mib(leader, 'VmRSS')} MiB")
        for node in cluster.nodes:
            take_snapshot(node)
        note_peak("snapshot")
        status, backup = send(leader, "/nacos/v3/admin/core/backup")
        assert status == 200
        note_peak("backup")

        follower.kill()  # it will get a snapshot, beside its own data
        wait_until(lambda: remove(leader, "none"), 5 * PATIENCE_S, lambda: leader.errors)  # outlasts an election
        for node in filter(is_running, cluster.nodes):
            take_snapshot(node)
        follower.launch()
        wait_for_log(follower, "installed a snapshot of the leader", 5 * PATIENCE_S)
        wait_ready(follower, 5 * PATIENCE_S)
        note_peak("repair")

        for node in cluster.nodes:
            node.kill()
        shutil.rmtree(follower.data)
        for node in cluster.nodes:
            node.launch()
        for node in cluster.nodes:
            wait_ready(node, 5 * PATIENCE_S)
        note_peak("start")
        wait_until(lambda: b"share of the memory" in send(follower, "/health")[1], PATIENCE_S, lambda: "no trouble")

    (tmp_path / "backup").write_bytes(backup)
    restore = ["restore", tmp_path / "backup", "--data", tmp_path / "restored", *keys]
    subprocess.run([*with_limit(memory_mib), *restore], check=True, capture_output=True)


@pytest.mark.parametrize(("command", "warned"), [(with_limit(160), ["160"]), (COMMAND, [])], ids=["ulimit", "none"])
def test_start_warns_that_ulimit_counts_stacks(command, warned, tmp_path):
    with NodeProcess(tmp_path, "--threads", "1", command=command) as node:
        node.stop()
        assert re.findall(r"ulimit -d or -v limits this process to (\d+) MiB", node.errors) == warned


def remove(node: NodeProcess, data_id: str) -> bool:
    return is_published(ask(node, "DELETE", phrases.V1_CONFIG, dataId=data_id, group=phrases.GROUP))


@pytest.mark.parametrize("has_snapshot", slow_after(1, [False, True]))
def test_too_large_folder_names_the_memory_that_it_needs(has_snapshot: bool, tmp_path: Path) -> None:
    def add(node: NodeProcess, number: int) -> bytes:
        return send(node, *write_config(2_000_000, number))[1]

    with NodeProcess(tmp_path, "--threads", "1", command=COMMAND) as node:
        assert all(add(node, number) == b"true" for number in range(130 if has_snapshot else 32))
        if has_snapshot:
            take_snapshot(node)
        (tmp_path / "backup").write_bytes(send(node, "/nacos/v3/admin/core/backup")[1])
        node.kill()
        too_small = with_limit(256 if has_snapshot else 100)
        restore = ["restore", tmp_path / "backup", "--data", tmp_path / "restored"]
        for arguments in (restore, node.command_line()[len(COMMAND) :]):
            ended = subprocess.run([*too_small, *arguments], capture_output=True, text=True, timeout=PATIENCE_S)
            print(ended.stderr)
            assert (ended.returncode, "Traceback" in ended.stderr) == (1, False)
            (needed,) = re.findall(r"Raise the limit to (\d+) MiB to read and remove data", ended.stderr)
        assert not (tmp_path / "restored").exists()

        node._command = with_limit(int(needed))
        node.start()
        assert FULL in add(node, 1000)
        assert all(remove(node, f"c{number}") for number in range(130))
        assert add(node, 1000) == b"true"
