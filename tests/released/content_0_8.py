"""Samples of 0.8.0.

`python -m released.content_0_8 --command PROGRAM FOLDER` (in `tests`) saves the same files as `content_0_4`, and three
more samples: `new` has never run with authentication, `secured` is such a folder after a run with it, and `unfinished`
is the folder of 0.7.0 before `cluster finish-upgrade`, at the used version 7.
"""

import os
import sys
import tempfile
import time
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any

import nacos_core
from released import content, content_0_2, content_0_3, content_0_7
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, log_in
from support.node_process import NodeProcess
from support.patience import wait_until
from support.reviews import PROTECTION, REQUEST, User, id_of
from support.wire.client import call_http

ADMIN = content_0_2.ADMIN
GUARDED = {"namespaceId": "guarded"}
NAMES = ("early", "late")


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    _write_new_kinds(port, NAMES[0])
    content_0_7.write(port, command)
    _write_new_kinds(port, NAMES[1])


def _connect(port: int, password: str = ADMINISTRATOR_PASSWORD) -> nacos_core.BlockingClient:
    return nacos_core.connect(f"127.0.0.1:{port}", namespace="guarded", username="nacos", password=password)


def _write_new_kinds(port: int, name: str) -> None:
    write_with_changed_rules(port, name)
    with _connect(port) as client:  # the namespace has no events
        client.namespaces.create(name)
        client.webhooks.create(name, f"http://127.0.0.1:{port}/hook", namespaces=[name], differences=True)
    content_0_3.connect(port).do("PUT", f"{ADMIN}/core/webhook", name=name, newSecret="true")


def retire_passwords(port: int) -> None:
    """Give the administrator more former passwords than the used version 7 keeps."""
    passwords = [ADMINISTRATOR_PASSWORD, *(f"the password {number}" for number in range(9)), ADMINISTRATOR_PASSWORD]
    for old, new in pairwise(passwords):
        with _connect(port, old) as client:
            client.users.set_password("nacos", new)


def write_with_changed_rules(port: int, name: str) -> None:
    """Make the writes that the used versions 7 and 8 apply differently."""
    user, key = content_0_3.connect(port), GUARDED | {"groupName": "DEFAULT_GROUP", "dataId": name}
    with _connect(port) as client:
        if name == NAMES[0]:
            client.namespaces.create("guarded")
        client.config.set(name, "1")
        seen = user.do("GET", "/nacos/v3/console/cs/config/version", **key)
        user.do("POST", content.CONFIG, **key, content="2", casMd5=seen["md5"], revision=seen["revision"])
        client.config.set(name, "3", steps=[50, 100])
        user.do("POST", f"{ADMIN}/cs/rollout/abort", **key)
        client.users.create(name, ADMINISTRATOR_PASSWORD)
        client.roles.grant("authors", name)
        if name == NAMES[0]:
            client.permissions.grant("authors", "guarded:*:*", "rw")
        user.do("PUT", PROTECTION, **GUARDED)
        author = User(port, log_in(port, name, ADMINISTRATOR_PASSWORD))
        request = id_of(author.ask("POST", content.CONFIG, **key, content="4", review="open", changeMessage="more"))
        assert user.approve(request).status == 200
        user.do("DELETE", PROTECTION, **GUARDED)
        client.users.remove(name)


def read_changed_rules(port: int) -> dict[str, Any]:
    user, key = content_0_3.connect(port), GUARDED | {"groupName": "DEFAULT_GROUP"}
    history = f"{content.HISTORY}/list"
    return {
        "guarded history": [user.do("GET", history, **key, dataId=name, withMessages="true") for name in NAMES],
        "requests of removed users": user.do("GET", f"{REQUEST}/list", **GUARDED),
        "requests": [user.do("GET", REQUEST, id=id) for id in (1, 2, 3)],
    }


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    return content_0_7.read(port) | read_changed_rules(port)


def write_new(port: int) -> None:
    content_0_7.write_early(user := User(port, ""), 12)
    user.do("POST", f"{AUTH}/user/admin", password=ADMINISTRATOR_PASSWORD)


def read_secured(port: int) -> dict[str, Any]:
    return content_0_7.read_early(content_0_3.connect(port))


def read_unfinished(port: int) -> dict[str, Any]:
    """Each election prolongs the lock whose holder has not returned since 0.7.0."""
    return {name: found for name, found in read(port).items() if name != "locks"}


def write_unfinished(port: int) -> None:
    for name in NAMES:
        write_with_changed_rules(port, name)
    content.read(port)  # acquires the locks again, which have expired


def record_sample(command: str, folder: Path, read_sample: Callable[[int], dict[str, Any]]) -> None:
    folder.mkdir()
    with tempfile.TemporaryDirectory() as place:
        node = NodeProcess(Path(place), command=(command,))
        if folder.name == "unfinished":
            content.unpack(folder.parents[1] / "0.7.0" / "plain.tar.xz", node.data.parent)
        else:
            with node:
                write_new(node.port)
        if folder.name != "new":
            node.arguments += ["--auth", "on"]
            with node:
                if folder.name == "unfinished":
                    write_unfinished(node.port)
                else:
                    wait_until(lambda: "rotated the signing key" in node.errors)
                retire_passwords(node.port)
        with node:  # restart, so that the node reads its data folder
            recorded = {"now_ms": int(time.time() * 1000)} | read_sample(node.port)
            login = {"accessToken": log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)}
            (folder / "plain.backup").write_bytes(call_http(node.port, "GET", f"{ADMIN}/core/backup", login).content)
        content_0_2.pack(node, folder / "plain.tar.xz")
    content_0_2.save_found(recorded, folder)


SAMPLES = {"new": content_0_7.read_new, "secured": read_secured, "unfinished": read_unfinished}

if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as home:
        os.environ["XDG_CONFIG_HOME"] = home
        content_0_2.main(__doc__, write, read)
        for sample, reader in SAMPLES.items():
            record_sample(sys.argv[2], Path(sys.argv[-1], sample), reader)
