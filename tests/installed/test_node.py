"""The parts of a node that depend on the system: signals, files, sockets, threads and the ciphers of TLS."""

import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

import nacos_core
from installed.programs import run, serve
from support.patience import PATIENCE_S
from windows.programs import COMMAND, Program

CERTIFICATE = str(Path(__file__).parents[1] / "support" / "localhost.pem")
CONTENTS = {f"app-{number}.txt": f"问候 {number}\r\n\x1a\n" * 4**number for number in range(9)}
"""With bytes that the text mode of Windows would change. The largest needs several reads and writes of a socket."""


def connect() -> nacos_core.BlockingClient:
    return nacos_core.connect(request_timeout_seconds=PATIENCE_S)


def publish_all() -> None:
    with connect() as client:
        for data_id, content in CONTENTS.items():
            client.config.publish(data_id, content)


def read_all() -> dict[str, str]:
    with connect() as client:
        return {data_id: found.text for data_id in CONTENTS if (found := client.config.get(data_id))}


def test_ctrl_c_stops_the_node() -> None:
    with serve() as node:
        publish_all()
        node.press_ctrl_c()
        code, output = node.finish()
    assert code == 0, output
    assert "Traceback" not in output


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_killed_node_keeps_acknowledged_writes(is_encrypted: bool) -> None:
    options = ["--data-key-file", "data.key"] if is_encrypted else []
    if is_encrypted:
        run("nacos-core", "key", "new", "data.key")
    with serve(*options):
        publish_all()
    with serve(*options):
        assert read_all() == CONTENTS


def test_backup_is_restored_into_another_folder() -> None:
    with serve():
        publish_all()
        run("nacos-core", "backup", "saved.backup")
    run("nacos-core", "restore", "saved.backup", "--data", "restored")
    with serve("--data", "restored"):
        assert read_all() == CONTENTS


def read_refusal(*options: str) -> str:
    """Start a second node beside a first one, and return its output."""
    with serve(), Program(*COMMAND, *options) as second:
        code, output = second.finish()
    assert code == 1, output
    return output


def test_second_node_refuses_the_same_folder() -> None:
    assert "is in use by" in read_refusal("--port", "0")


def test_second_node_refuses_the_same_port(address: str) -> None:
    assert address.rpartition(":")[2] in read_refusal("--data", "other")


@pytest.mark.parametrize("threads", ["1", "3"])
def test_clients_are_served_side_by_side(threads: str) -> None:
    with serve("--threads", threads), ThreadPoolExecutor(8) as pool:
        publish_all()
        readers = [pool.submit(read_all) for _ in range(8)]
        assert all(reader.result() == CONTENTS for reader in readers)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=lambda it: it.name)
def test_node_speaks_tls(version: ssl.TLSVersion, address: str) -> None:
    trust = ssl.create_default_context(cafile=CERTIFICATE)
    trust.maximum_version = version
    url, content = f"https://{address}/nacos/v1/cs/configs", max(CONTENTS.values(), key=len)
    name = {"dataId": "large.txt", "group": "DEFAULT_GROUP"}
    with (
        serve("--tls-cert", CERTIFICATE, "--tls-key", CERTIFICATE),
        httpx.Client(verify=trust, timeout=PATIENCE_S, trust_env=False) as http,
    ):
        assert http.post(url, data=name | {"content": content}).text == "true"
        assert http.get(url, params=name).text == content
