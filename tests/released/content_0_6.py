"""Sample of the data that 0.6.0 has added to that of `content_0_5`. Its passwords are stored as Argon2id.

`python -m released.content_0_6 --command PROGRAM FOLDER` (in `tests`) saves the same files as `content_0_4`.
"""

import json
import os
import tempfile
from datetime import UTC, datetime, timedelta
from typing import Any

import nacos_core
from released import content_0_2, content_0_3, content_0_5
from support.accounts import ADMINISTRATOR_PASSWORD
from support.changes import CHANGE, list_changes

ADMIN = content_0_2.ADMIN
WIDE = {"namespaceId": "wide", "groupName": "DEFAULT_GROUP"}
NAMES = ("订单.yaml", "库存.yaml")


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    _write_one(port, NAMES[0])
    content_0_5.write(port, command)
    _write_one(port, NAMES[1])


def _write_one(port: int, name: str) -> None:
    address = f"127.0.0.1:{port}"
    with nacos_core.connect(address, namespace="wide", username="nacos", password=ADMINISTRATOR_PASSWORD) as client:
        if name == NAMES[0]:
            client.namespaces.create("wide")
        client.config.set(name, "pool: 1\nsale: false\nlegacy: 1\n")
        client.keys.set(name, "sale", True, at=datetime.now(UTC) + timedelta(days=7))
        client.keys.set(name, {"pool": 2}, remove=["legacy"])  # the scheduled change follows this one
    instance = {"ip": "10.0.0.1", "port": 80, "ephemeral": "false", "metadata": json.dumps({"methods": "get," * 300})}
    content_0_3.connect(port).do("POST", f"{ADMIN}/ns/instance", **WIDE, serviceName=name, **instance)


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    user = content_0_3.connect(port)
    planned = list_changes(user, namespaceId="wide", open="true")
    return content_0_5.read(port) | {
        "history of keys": [
            user.do("GET", f"{ADMIN}/cs/config/key/history", **WIDE, dataId=name, key="pool") for name in NAMES
        ],
        "scheduled keys": [user.do("GET", f"{CHANGE}/difference", id=each["changeId"]) for each in planned],
        "wide instances": [user.do("GET", f"{ADMIN}/ns/instance/list", **WIDE, serviceName=name) for name in NAMES],
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.environ["XDG_CONFIG_HOME"] = home
        content_0_2.main(__doc__, write, read)
