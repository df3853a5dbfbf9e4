"""Sample of all persistent data of a node: `write` creates it in a running node, `read` returns it.

`python -m released.content --command PROGRAM FOLDER` (in `tests`) starts that program, of any version, with an empty
data folder, and saves the folder and the result of `read` in FOLDER.
"""

import argparse
import io
import json
import tarfile
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from support.accounts import ADMINISTRATOR_PASSWORD, SCRYPT_WITHIN_S, log_in
from support.node_process import NodeProcess
from support.wire.client import GrpcConnection, HttpAnswer, call_http

CONFIG = "/nacos/v3/admin/cs/config"
HISTORY = "/nacos/v3/admin/cs/history"
CAPACITY = "/nacos/v3/admin/cs/capacity"
NAMESPACE = "/nacos/v3/admin/core/namespace"
NAMING = "/nacos/v3/admin/ns"
AUTH = "/nacos/v3/auth"
MCP = "/nacos/v3/admin/ai/mcp"
RAFT = "/nacos/v1/core/ops/raft"
LOCK_MS = 1_800_000
DATA_IDS = ("app.yaml", "app.json", "app.properties", "app.toml", "logback.xml", "index.html", "notes", "large.txt")
"""All configurations of the group `shop` in the namespace `dev`."""
SCHEMA = json.dumps({"type": "object", "properties": {"port": {"type": "integer"}}})


class Server:
    """HTTP and gRPC client with the account of the administrator."""

    def __init__(self, port: int, password: str = ADMINISTRATOR_PASSWORD) -> None:
        self.port = port
        self._headers = {"accessToken": log_in(port, "nacos", password)}

    def ask(self, method: str, path: str, **fields: Any) -> HttpAnswer:
        query, form = (None, fields) if method == "POST" else (fields, None)
        return call_http(self.port, method, path, query, form, self._headers, within_s=SCRYPT_WITHIN_S)

    def do(self, method: str, path: str, **fields: Any) -> Any:
        answer = self.ask(method, path, **fields)
        assert answer.status == 200, f"{method} {path} {fields}: {answer}"
        return answer.json.get("data") if answer.text.startswith("{") else answer.text

    def lock(self, what: str, key: str) -> dict[str, Any]:
        with GrpcConnection(self.port + 1000) as connection:
            connection.set_up(headers=self._headers)
            lock = {"key": key, "expiredTime": LOCK_MS, "lockType": "NACOS_LOCK", "params": {}}
            body = {"lockInstance": lock, "lockOperationEnum": what}
            answer: dict[str, Any] = connection.call("LockOperationRequest", body, self._headers).body
            return answer


def write(port: int, password: str = ADMINISTRATOR_PASSWORD) -> None:
    """Write every kind of data, half of it before a snapshot."""
    server = Server(port, password)
    do = server.do
    do("POST", NAMESPACE, namespaceId="dev", namespaceName="Development", namespaceDesc="for all teams")
    do("POST", NAMESPACE, namespaceId="old", namespaceName="Old name", namespaceDesc="")
    publish = partial(do, "POST", CONFIG, namespaceId="dev", groupName="shop")
    publish(
        dataId="app.yaml",
        content="port: 80\n",
        type="yaml",
        desc="the shop",
        configTags="web,shop",
        appName="shop",
        schema=SCHEMA,
    )
    publish(dataId="app.json", content='{"port": 80}', type="json", desc="Ünïcode 配置")
    publish(dataId="app.properties", content="port=80\r\nname=Zoë\r\n", type="properties")
    publish(dataId="app.toml", content="port = 80\n", type="toml")
    publish(dataId="logback.xml", content="<configuration/>", type="xml")
    do("POST", f"{AUTH}/user", username="ada", password="password of ada")
    do("POST", f"{AUTH}/user", username="bob", password="password of bob")
    do("POST", f"{AUTH}/role", role="reader", username="ada")
    do("POST", f"{AUTH}/permission", role="reader", resource="dev:*:*", action="r")
    do(
        "POST",
        f"{NAMING}/service",
        serviceName="orders",
        groupName="shop",
        protectThreshold="0.5",
        metadata='{"a":"1"}',
    )
    register = partial(do, "POST", f"{NAMING}/instance", serviceName="orders", groupName="shop", ephemeral="false")
    register(ip="10.0.0.1", port="80", weight="2.5", metadata='{"zone":"a"}')
    register(ip="10.0.0.2", port="80", clusterName="blue")
    assert server.lock("ACQUIRE", "before the snapshot")["result"]
    do("POST", MCP, serverSpecification=json.dumps(_mcp_server("counter")))
    do("PUT", f"{NAMING}/ops/switches", entry="lightBeatEnabled", value="false")

    do("POST", RAFT, command="doSnapshot", value=f"127.0.0.1:{port}")

    do("PUT", NAMESPACE, namespaceId="old", namespaceName="New name", namespaceDesc="renamed")
    publish(dataId="index.html", content="<html></html>", type="html")
    publish(dataId="notes", content="first", type="text", desc="kept")
    publish(dataId="notes", content="second", type="text", desc="kept")
    publish(dataId="large.txt", content="0123456789abcdef" * 100, type="text")
    publish(dataId="removed", content="gone", type="text")
    do("DELETE", CONFIG, namespaceId="dev", groupName="shop", dataId="removed")
    publish(dataId="app.yaml", content="port: 81\n", type="yaml", betaIps="10.0.0.9")
    publish(dataId="app.yaml", content="port: 82\n", type="yaml", grayPercent="20")
    publish(dataId="app.yaml", content="port: 83\n", type="yaml", tag="canary")
    do("POST", CAPACITY, namespaceId="dev", quota="500", maxSize="400000")
    do("POST", CAPACITY, namespaceId="dev", groupName="shop", quota="50")
    checker = json.dumps({"type": "http", "path": "/health", "expectedResponseCode": 200})
    do(
        "PUT",
        f"{NAMING}/cluster",
        serviceName="orders",
        groupName="shop",
        clusterName="blue",
        checkPort="81",
        useInstancePort4Check="false",
        healthChecker=checker,
        metadata='{"color":"blue"}',
    )
    changed = {"ip": "10.0.0.1", "port": "80", "ephemeral": "false", "weight": "3", "enabled": "false"}
    do("PUT", f"{NAMING}/instance", serviceName="orders", groupName="shop", metadata='{"zone":"b"}', **changed)
    register(ip="10.0.0.3", port="80")
    do(
        "DELETE",
        f"{NAMING}/instance",
        serviceName="orders",
        groupName="shop",
        ip="10.0.0.3",
        port="80",
        ephemeral="false",
    )
    do("PUT", f"{AUTH}/user", username="bob", newPassword="new password of bob")
    do("POST", f"{AUTH}/role", role="writer", username="bob")
    do("POST", f"{AUTH}/permission", role="writer", resource="dev:shop:config/*", action="rw")
    do("POST", MCP, serverSpecification=json.dumps(_mcp_server("greeter")))
    assert server.lock("ACQUIRE", "after the snapshot")["result"]
    do("PUT", f"{NAMING}/ops/switches", entry="clientBeatInterval", value="7000")


def _mcp_server(name: str) -> dict[str, Any]:
    return {
        "name": name,
        "protocol": "stdio",
        "description": f"a server named {name}",
        "versionDetail": {"version": "1.0.0"},
        "localServerConfig": {"mcpServers": {name: {"command": "npx"}}},
    }


def read(port: int, password: str = ADMINISTRATOR_PASSWORD) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    server = Server(port, password)
    get = partial(server.do, "GET")
    shop: dict[str, Any] = {"namespaceId": "dev", "groupName": "shop"}
    of_service: dict[str, Any] = {"serviceName": "orders", "groupName": "shop"}
    found: dict[str, Any] = {
        "namespaces": get(f"{NAMESPACE}/list"),
        "gray releases": get(f"{CONFIG}/gray/list", **shop, dataId="app.yaml"),
        "quota of the namespace": get(CAPACITY, namespaceId="dev"),
        "quota of the group": get(CAPACITY, **shop),
        "users": get(f"{AUTH}/user/list", pageNo=1, pageSize=10),
        "roles": get(f"{AUTH}/role/list", pageNo=1, pageSize=10),
        "permissions": get(f"{AUTH}/permission/list", pageNo=1, pageSize=10),
        "service": get(f"{NAMING}/service", **of_service),
        "instances": get(f"{NAMING}/instance/list", **of_service),
        "switches": get(f"{NAMING}/ops/switches"),
        "MCP servers": get(f"{MCP}/list", pageNo=1, pageSize=10),
        "MCP server": get(MCP, mcpName="greeter"),
    }
    for data_id in DATA_IDS:
        found[f"configuration {data_id}"] = get(CONFIG, **shop, dataId=data_id)
    for data_id in (*DATA_IDS, "removed"):
        found[f"history of {data_id}"] = get(f"{HISTORY}/list", **shop, dataId=data_id, pageNo=1, pageSize=100)
    for key in ("before the snapshot", "after the snapshot"):
        found[f"lock {key}"] = server.lock("ACQUIRE", key)["result"]
    for user, user_password in (("ada", "password of ada"), ("bob", "new password of bob")):
        token = {"accessToken": log_in(port, user, user_password)}
        query = {"dataId": "notes", "group": "shop", "tenant": "dev"}
        statuses = [
            call_http(port, "GET", "/nacos/v1/cs/configs", query, headers=token).status,
            call_http(port, "POST", "/nacos/v1/cs/configs", form=query | {"content": "second"}, headers=token).status
            if user == "ada"
            else 200,
        ]
        found[f"rights of {user}"] = statuses
    return found


def record(command: str, folder: Path) -> None:
    """Write a data folder with another version of the program, and save it with the responses of that version."""
    with tempfile.TemporaryDirectory() as place:
        environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        node = NodeProcess(Path(place), "--auth", "on", environment=environment, command=(command,))
        with node:
            write(node.port)
        with node:  # restart, so that the node reads its data folder
            recorded = {"now_ms": int(time.time() * 1000)} | read(node.port)
        lines = [f"{json.dumps(name)}: {json.dumps(each, ensure_ascii=False)}" for name, each in recorded.items()]
        (folder / "found.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
        with tarfile.open(folder / "data.tar.xz", "w:xz") as archive:
            archive.add(node.data, "data", filter=_anonymous)


def _anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def unpack(archive: Path, folder: Path) -> Path:
    """Unpack an archive of `record` and return the data folder."""
    with tarfile.open(fileobj=io.BytesIO(archive.read_bytes())) as opened:
        opened.extractall(folder)
    return folder / "data"


APPLY_FIELDS = ("id", "time", "user", "message", "namespaces")
"""Those fields of a recorded apply that its change shows."""


def differences(recorded: Any, found: Any, where: str = "") -> list[str]:
    """Return missing and changed values of `recorded`; additional fields in `found` are allowed."""
    compare: Callable[[Any, Any, str], list[str]] = differences
    if where.endswith("/unreachable"):  # not stored: it holds only for the first seconds after a start
        return []
    if where == "/applies":
        recorded = [{name: each[name] for name in APPLY_FIELDS} for each in recorded]
    if isinstance(recorded, dict) and "undoneBy" in recorded:  # a change, whose second ids are no longer shown
        kept = {key: value for key, value in recorded.items() if key not in ("id", "number", "undoes", "undoneBy")}
        recorded = {
            "changeId": recorded["id"].replace("event-", "change-"),
            "undoesId": recorded["undoes"],
            "undoneById": recorded["undoneBy"],
        } | kept
    if isinstance(recorded, dict) and isinstance(found, dict):
        return [
            each
            for key, value in recorded.items()
            for each in compare(value, found.get(key, "nothing"), f"{where}/{key}")
        ]
    if isinstance(recorded, list) and isinstance(found, list) and len(recorded) == len(found):
        return [
            each
            for at, (one, other) in enumerate(zip(recorded, found, strict=True))
            for each in compare(one, other, f"{where}/{at}")
        ]
    if where.endswith("/difference") and isinstance(recorded, str) and isinstance(found, str):  # without its context
        recorded, found = ([line for line in each.splitlines() if line[:1] in "+-"] for each in (recorded, found))
    return [] if recorded == found else [f"{where}: {recorded!r} is now {found!r}"]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--command", required=True, help="the program, of any version")
    parser.add_argument("folder", type=Path)
    given = parser.parse_args()
    record(given.command, given.folder)
