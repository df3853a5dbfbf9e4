"""Sample of the data that 0.4.0 has added to that of `content_0_3`.

`python -m released.content_0_4 --command PROGRAM FOLDER` (in `tests`) saves the same files as that module.
"""

import subprocess
from datetime import UTC, datetime, timedelta
from typing import Any

from released import content_0_2, content_0_3
from released.content import NAMESPACE
from support.accounts import ADMINISTRATOR_PASSWORD
from support.changes import list_changes
from support.values import done, publish_template, served, set_value

SALE = {"namespaceId": "sale"}


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    login = ["--server", f"127.0.0.1:{port}", "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD]

    def run(*arguments: str) -> None:
        subprocess.run([command, *arguments, "--namespace", "sale", *login], check=True)

    user = content_0_3.connect(port)
    user.do("POST", NAMESPACE, **SALE, namespaceName="Sale", namespaceDesc="")
    done(set_value(user, "host", "db 1", **SALE))
    done(publish_template(user, "HOST=${{ host }}\n", **SALE, dataId=".env", type="env"))
    run("naming", "nearest", "--min", "2")
    next_week = (datetime.now(UTC) + timedelta(days=7)).isoformat(timespec="minutes")
    run("config", "set", "pool.yaml", "pool: 40", "--message", "for the sale", "--at", next_week)

    content_0_3.write(port, command)

    run("naming", "nearest", "orders", "--off")
    run("value", "set", "host", "db 2", "--steps", "10,100", "--pause", "1h")
    subprocess.run([command, "changes", "pause", list_changes(user, **SALE)[0]["changeId"], *login], check=True)


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    user = content_0_3.connect(port)
    return content_0_3.read(port) | {
        "env file": served(user, **SALE, dataId=".env"),
        "nearest first": user.do("GET", f"{content_0_2.ADMIN}/ns/nearest", **SALE),
        "scheduled change and rollout of a value": list_changes(user, **SALE),
    }


if __name__ == "__main__":
    content_0_2.main(__doc__, write, read)
