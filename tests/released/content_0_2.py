"""Sample of the data that 0.2.0 has added to that of `content`.

`python -m released.content_0_2 --command PROGRAM FOLDER` (in `tests`) writes it with that program. It saves the data
folder and a backup, both also encrypted, the key, and the result of `read` in FOLDER.
"""

import argparse
import json
import shutil
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from released import content
from released.content import AUTH, CONFIG, HISTORY, LOCK_MS, RAFT, Server
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.node_process import NodeProcess
from support.wire.client import GrpcConnection, call_http

ADMIN = "/nacos/v3/admin"
PROD = {"namespaceId": "prod", "groupName": "shop"}
CARD = {
    "name": "agent",
    "version": "1",
    "protocolVersion": "0.3.0",
    "url": "http://a/",
    "preferredTransport": "JSONRPC",
}
SKILL = [{"path": "SKILL.md", "content": "---\nname: skill\ndescription: Greets\n---\nSay hello.\n"}]


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    content.write(port)
    do = Server(port).do
    do("POST", content.NAMESPACE, namespaceId="prod", namespaceName="Production", namespaceDesc="")
    publish = partial(do, "POST", CONFIG, **PROD)
    publish(dataId="a", content="1", changeMessage="the first one")
    rule = {"grayName": "tagv2_a", "grayType": "tagv2", "grayVersion": "1.0.0", "grayRuleExp": "zone=a"}
    do("POST", f"{CONFIG}/gray", **PROD, dataId="a", content="2", **rule)
    do("POST", f"{AUTH}/token", name="ci", role="reader", expires=round(time.time() * 1000) + 86_400_000)
    do("POST", f"{AUTH}/permission", role="reader", resource="prod:*:*", action="v")
    do("POST", f"{ADMIN}/ai/prompt", namespaceId="dev", promptKey="greeting", version="1.0.0", template="Hello {{a}}")
    do("POST", f"{ADMIN}/ai/a2a", agentCard=json.dumps(CARD))
    do(
        "POST",
        f"{ADMIN}/core/webhook",
        name="chat",
        url=f"http://127.0.0.1:{port}/",
        events="service.down",
        namespaces="old",
    )
    with tempfile.TemporaryDirectory() as place:
        group = Path(place) / "namespaces/prod/configs/shop"
        group.mkdir(parents=True)
        (group / "b.yaml").write_text("b: 1\n")
        login = ["--server", f"127.0.0.1:{port}", "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD]
        subprocess.run([command, "config", "apply", place, "--message", "from git", *login], check=True)

    do("POST", RAFT, command="doSnapshot", value=f"127.0.0.1:{port}")

    skill = {"resourceType": "skill", "name": "skill", "version": "1.0.0", "status": "online"}
    do("POST", f"{ADMIN}/ai/resources/version", **skill, files=json.dumps(SKILL))
    do("POST", f"{ADMIN}/cs/rollout", **PROD, dataId="b.yaml", content="b: 2\n", steps="10,100", pauseSeconds="3600")
    do("POST", f"{ADMIN}/cs/rollout/pause", **PROD, dataId="b.yaml")
    do("PUT", f"{ADMIN}/review/protection", namespaceId="prod", exemptGroups="free")
    assert (
        Server(port).ask("POST", CONFIG, **PROD, dataId="c", content="3", review="open", changeMessage="3").status
        == 202
    )


def hold_lock(port: int, connection: GrpcConnection) -> None:
    """Acquire a lock with an owner, which outlives a node that stops."""
    headers = {"accessToken": log_in(port, "nacos", ADMINISTRATOR_PASSWORD)}
    connection.set_up(headers=headers)
    lock = {"key": "owned", "lockType": "NACOS_LOCK", "owner": "a", "expiredTime": LOCK_MS, "waitTime": -1}
    asked = {"lockInstance": lock, "lockOperationEnum": "ACQUIRE"}
    assert connection.call("LockOperationRequest", asked, headers).body["result"]


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    get = partial(Server(port).do, "GET")
    return content.read(port) | {
        "messages": get(f"{HISTORY}/list", **PROD, dataId="a", withMessages="true"),
        "tagv2": get(f"{CONFIG}/gray/list", **PROD, dataId="a"),
        "access tokens": get(f"{AUTH}/token/list", pageNo=1, pageSize=10),
        "prompt": get(f"{ADMIN}/ai/prompt/detail", namespaceId="dev", promptKey="greeting"),
        "agent": get(f"{ADMIN}/ai/a2a/version/list", agentName="agent"),
        "skill": get(f"{ADMIN}/ai/skills/version", skillName="skill", version="1.0.0"),
        "webhooks": get(f"{ADMIN}/core/webhook/list"),
        "applies": read_applies(port),
        "rollouts": get(f"{ADMIN}/cs/rollout/list", **PROD, dataId="b.yaml"),
        "protections": get(f"{ADMIN}/review/protection/list"),
        "request": get(f"{ADMIN}/review/request", id=1),
        "locks": get("/nacos/v3/console/core/lock/list"),
    }


def read_applies(port: int) -> list[dict[str, Any]]:
    """Return the applies of `prod` by their numbers, the newest first."""
    answers = {id: Server(port).ask("GET", f"{ADMIN}/change", id=f"apply-{id}") for id in range(9, 0, -1)}
    found = [each.json["data"]["change"] | {"id": id} for id, each in answers.items() if each.status == 200]
    return [{name: each[name] for name in content.APPLY_FIELDS} for each in found if "prod" in each["namespaces"]]


def record(
    command: str, folder: Path, write: Callable[[int, str], None], read: Callable[[int], dict[str, Any]]
) -> None:
    """Write the files with another version of the program."""
    key = folder / "sample.key"
    subprocess.run([command, "key", "new", str(key)], check=True)
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    options = ("--auth", "on", "--webhook-networks", "127.0.0.1/32")  # the sample has no event for its webhook
    with tempfile.TemporaryDirectory() as place:
        node = NodeProcess(Path(place) / "plain", *options, environment=environment, command=(command,))
        with node:
            write(node.port, command)
            connection = GrpcConnection(node.grpc_port)
            hold_lock(node.port, connection)
        connection.close()
        with node:  # restart, so that the node reads its data folder
            recorded = {"now_ms": int(time.time() * 1000)} | read(node.port)
            _back_up(node, folder / "plain.backup")
        pack(node, folder / "plain.tar.xz")
        node.arguments += ["--data-key-file", str(shutil.copy(key, place))]
        with node:
            login = ["--username", "nacos", "--password", ADMINISTRATOR_PASSWORD]
            subprocess.run([command, "key", "status", "--server", node.address, *login], check=True)
            _back_up(node, folder / "encrypted.backup")
        pack(node, folder / "encrypted.tar.xz")
    save_found(recorded, folder)


def save_found(recorded: dict[str, Any], folder: Path) -> None:
    lines = [f"{json.dumps(name)}: {json.dumps(each, ensure_ascii=False)}" for name, each in recorded.items()]
    (folder / "found.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


def _back_up(node: NodeProcess, file: Path) -> None:
    login = {"accessToken": log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)}
    file.write_bytes(call_http(node.port, "GET", f"{ADMIN}/core/backup", login).content)


def pack(node: NodeProcess, file: Path) -> None:
    with tarfile.open(file, "w:xz") as archive:
        archive.add(node.data, "data", filter=content._anonymous)


def main(description: str | None, write: Callable[[int, str], None], read: Callable[[int], dict[str, Any]]) -> None:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--command", required=True, help="the program, of any version")
    parser.add_argument("folder", type=Path)
    given = parser.parse_args()
    record(given.command, given.folder, write, read)


if __name__ == "__main__":
    main(__doc__, write, read)
