"""Samples of 0.7.0, whose folders may have any used version.

`python -m released.content_0_7 --command PROGRAM FOLDER` (in `tests`) saves the same files as `content_0_4`, at the
used version 7. It also saves two samples at the used version 0: `new` is a new folder without authentication, and
`unfinished` is the folder of 0.1.0, with authentication, before `cluster finish-upgrade`.
"""

import os
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import nacos_core
from released import content, content_0_2, content_0_3, content_0_6
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.changes import ADDRESS, INSTANCE, list_changes
from support.node_process import NodeProcess
from support.reviews import User
from support.values import done
from support.wire.client import call_http

ADMIN = content_0_2.ADMIN
EARLY = {"namespaceId": "early"}
BUSY = EARLY | {"groupName": "DEFAULT_GROUP", "dataId": "busy"}
USERS = ("rotated-early", "rotated-late")
PASSWORDS = ("the first password", "the second password")


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    _overlap(port, USERS[0])
    content_0_6.write(port, command)
    _overlap(port, USERS[1])


def _overlap(port: int, name: str) -> None:
    with nacos_core.connect(f"127.0.0.1:{port}", username="nacos", password=ADMINISTRATOR_PASSWORD) as client:
        client.users.create(name, PASSWORDS[0])
        client.users.rotate(name, PASSWORDS[1])
        if name == USERS[1]:
            client.access.rotate_key()


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    logins = [bool(log_in(port, name, password)) for name in USERS for password in PASSWORDS]
    return content_0_6.read(port) | {"logins with both passwords": logins}


def write_early(user: User, versions_count: int) -> None:
    """Make changes that the used version 0 numbers in its own way. They stay in the log."""
    user.do("POST", content.NAMESPACE, **EARLY, namespaceName="Early", namespaceDesc="")
    for version in range(versions_count):
        user.do("POST", content.CONFIG, **BUSY, content=f"version {version}")
    user.do("POST", content.CONFIG, **BUSY | {"dataId": "gone"}, content="1")
    user.do("DELETE", content.CONFIG, **BUSY | {"dataId": "gone"})
    user.do("POST", content.CONFIG, **BUSY, content="canary", betaIps="10.0.0.9")
    user.do("POST", content.CONFIG, **BUSY, content="last")


def write_unfinished(port: int) -> None:
    """A new folder would raise its used version for so many versions, or for a service."""
    write_early(user := content_0_3.connect(port), 120)
    done(user.ask("POST", INSTANCE, **ADDRESS | EARLY, ephemeral="false"))
    done(user.ask("PUT", INSTANCE, **ADDRESS | EARLY, ephemeral="false", weight=2))
    content.read(port)  # acquires the locks again, which have expired


def read_early(user: User) -> dict[str, Any]:
    return {
        "busy": user.do("GET", content.CONFIG, **BUSY),
        "its history": user.do("GET", f"{content.HISTORY}/list", **BUSY, pageNo=1, pageSize=500),
        "its gray releases": user.do("GET", f"{content.CONFIG}/gray/list", **BUSY),
        "early changes": list_changes(user, **EARLY),
    }


def read_new(port: int) -> dict[str, Any]:
    return read_early(User(port, ""))


def read_unfinished(port: int) -> dict[str, Any]:
    user = content_0_3.connect(port)
    instances = user.do("GET", f"{INSTANCE}/list", **ADDRESS | EARLY)
    return content.read(port) | read_early(user) | {"early instances": instances}


def record_early(command: str, folder: Path, *, is_new: bool) -> None:
    folder.mkdir()
    with tempfile.TemporaryDirectory() as place:
        node = NodeProcess(Path(place), *(() if is_new else ("--auth", "on")), command=(command,))
        if not is_new:
            content.unpack(Path(content.__file__).with_name("data.tar.xz"), node.data.parent)
        with node:
            if is_new:
                write_early(User(node.port, ""), 12)
            else:
                write_unfinished(node.port)
        with node:  # restart, so that the node reads its data folder
            recorded = {"now_ms": int(time.time() * 1000)} | (read_new if is_new else read_unfinished)(node.port)
            login = {} if is_new else {"accessToken": log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)}
            (folder / "plain.backup").write_bytes(call_http(node.port, "GET", f"{ADMIN}/core/backup", login).content)
        content_0_2.pack(node, folder / "plain.tar.xz")
    content_0_2.save_found(recorded, folder)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.environ["XDG_CONFIG_HOME"] = home
        content_0_2.main(__doc__, write, read)
        record_early(sys.argv[2], Path(sys.argv[-1], "new"), is_new=True)
        record_early(sys.argv[2], Path(sys.argv[-1], "unfinished"), is_new=False)
