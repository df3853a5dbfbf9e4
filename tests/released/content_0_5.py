"""Sample of the data that 0.5.0 has added to that of `content_0_4`.

`python -m released.content_0_5 --command PROGRAM FOLDER` (in `tests`) saves the same files as that module, and the
contexts of a person.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import nacos_core
from released import content_0_2, content_0_3, content_0_4
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH
from support.changes import CHANGE, list_changes

VAULT = {"namespaceId": "vault"}
ROUTES = VAULT | {"groupName": "DEFAULT_GROUP", "dataId": "routes"}
HISTORY = f"{content_0_2.ADMIN}/cs/history"


def build_routes(version: int) -> str:
    """Return a content that differs so little from the next one that it is stored as a patch."""
    return "".join(f"route.{number}=订单-{version if number == version % 30 else 0}\r\n" for number in range(30))


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    address, next_week = f"127.0.0.1:{port}", datetime.now(UTC) + timedelta(days=7)
    with nacos_core.connect(address, namespace="vault", username="nacos", password=ADMINISTRATOR_PASSWORD) as client:
        client.namespaces.create("vault")
        for version in range(35):  # about every 32nd is stored whole
            client.config.publish("routes", build_routes(version))
        client.users.create("leaver", ADMINISTRATOR_PASSWORD)
        client.roles.grant("office", "leaver")
        client.roles.limit("office", "10.1.0.0/16")
        client.access.enforce("vault")
        client.config.set("sale", "on", at=next_week)
        client.gray.start("routes", "first", percent=5, force=True)

        content_0_4.write(port, command)

        client.users.disable("leaver")
        content_0_3.connect(port).do("POST", f"{AUTH}/user/logout")
        client.changes.undo(client.config.set("routes", build_routes(35)).id)
        client.config.set("sale", "off", at=next_week + timedelta(hours=2))
        # Later versions apply the following commands differently, but must replay them as they were.
        client.gray.start("routes", "second", percent=50, force=True)
        client.values.set("dsn", "horse-battery-7", secret=True)
        client.values.remove("dsn")
        client.values.set("dsn", "plain")
        *_, oldest = client.config.history("routes")
        client.config.roll_back("routes", oldest.id, at=next_week)
    login = ["--namespace", "vault", "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD]
    subprocess.run([command, "login", address, "--context", "vault", *login], check=True)


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    user = content_0_3.connect(port)
    events = user.do("GET", f"{HISTORY}/list", **ROUTES, pageSize=100)["pageItems"]
    planned = list_changes(user, **VAULT, open="true")
    accounts = user.do("GET", f"{AUTH}/details")
    return content_0_4.read(port) | {
        "patched history": [user.do("GET", HISTORY, **ROUTES, nid=each["id"])["content"] for each in events],
        "planned changes": planned,
        "their differences": [user.do("GET", f"{CHANGE}/difference", id=each["changeId"]) for each in planned],
        "value with the name of a secret": user.do("GET", f"{content_0_2.ADMIN}/cs/value", **VAULT, name="dsn"),
        "disabled users": accounts["disabledUsers"],
        "networks of roles": accounts["roleNetworks"],
        "enforced namespaces": user.do("GET", f"{AUTH}/access/report")["enforced"],
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.environ["XDG_CONFIG_HOME"] = home
        content_0_2.main(__doc__, write, read)
        shutil.copytree(Path(home, "nacos-core", "contexts"), Path(sys.argv[-1], "contexts"))
