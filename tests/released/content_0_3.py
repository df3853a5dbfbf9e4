"""Sample of the data that 0.3.0 has added to that of `content_0_2`.

`python -m released.content_0_3 --command PROGRAM FOLDER` (in `tests`) saves the same files as that module.
"""

from typing import Any

from released import content_0_2
from released.content import AUTH, NAMESPACE
from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.changes import ADDRESS, INSTANCE, find_change, import_configs, list_changes, undo
from support.reviews import User
from support.values import VALUE, done, publish_template, served, set_value, show_value

STAGE = {"namespaceId": "stage"}
TEMPLATES = {
    "db.yaml": 'host: ${{ host }}\npassword: ${{ password }}\nurl: "db://${{ host }}/?p=${{ password }}"\n',
    "db.json": '{"host": "${{ host }}", "password": "${{ password }}"}',
    "db.properties": "password=${{ password }}\nother=${PASSWORD:${{ password }}}\n",
    "db.toml": 'password = "${{ password }}"\n',
    "db.xml": '<db host="${{ host }}">${{ password }}<![CDATA[${{ password }}]]></db>',
    "db.ini": "[db]\npassword = ${{ password }}\n",
    ".env": "PASSWORD=${{ password }}\n",
}
PASSWORD = """a b#c"d'e\\f<g>&h$i}j;密"""
"""An upgrade must change no byte of the finished contents."""
ONLY_IN_FOLDERS = "saved instances"


def connect(port: int) -> User:
    return User(port, log_in(port, "nacos", ADMINISTRATOR_PASSWORD))


def write(port: int, command: str) -> None:
    """Write every kind of data, some before the last snapshot and some after it."""
    user = connect(port)
    user.do("POST", NAMESPACE, **STAGE, namespaceName="Stage", namespaceDesc="")
    write_values(user)
    done(import_configs(user, {"d": "1", "e": "1"}, **STAGE))
    done(user.ask("POST", INSTANCE, **ADDRESS | STAGE, ephemeral="false"))
    done(user.ask("PUT", INSTANCE, **ADDRESS | STAGE, ephemeral="false", weight=2))

    content_0_2.write(port, command)

    done(set_value(user, "host", "db2", **STAGE, changeMessage="moved"))
    done(undo(user, find_change(user, "import", **STAGE)["changeId"]))
    done(user.ask("DELETE", INSTANCE, **ADDRESS | STAGE, ephemeral="false"))
    done(user.ask("POST", INSTANCE, **ADDRESS | STAGE | {"serviceName": "stock"}, metadata='{"zone":"a"}'))
    user.do("POST", f"{AUTH}/permission", role="writer", resource="stage:*:value/*", action="u")
    rollout = {"groupName": "shop", "dataId": "checked", "checkUrl": f"http://127.0.0.1:{port}/health", **STAGE}
    user.do("POST", f"{content_0_2.ADMIN}/cs/rollout/checked", **rollout, content="1", pauseSeconds=3600)
    user.do("POST", f"{content_0_2.ADMIN}/cs/rollout/abort", **rollout)
    user.do("PUT", f"{content_0_2.ADMIN}/review/protection", **STAGE, ai="true")


def write_values(user: User) -> None:
    done(set_value(user, "host", "db1", **STAGE))
    done(set_value(user, "password", PASSWORD, **STAGE, secret="true"))
    for name, template in TEMPLATES.items():
        kind = name.partition(".")[2].replace("ini", "text").replace("env", "text")
        done(publish_template(user, template, **STAGE, dataId=name, type=kind, force="true"))


def read_values(user: User) -> dict[str, Any]:
    return {
        "values": user.do("GET", f"{VALUE}/list", **STAGE),
        "value": show_value(user, "host", **STAGE),
        "finished contents": {name: served(user, **STAGE, dataId=name) for name in TEMPLATES},
    }


def read(port: int) -> dict[str, Any]:
    """Return everything that `write` has written, by name, as the node returns it."""
    user = connect(port)
    instances = user.ask("GET", f"{INSTANCE}/list", **STAGE, serviceName="stock").json["data"]
    return (
        content_0_2.read(port)
        | read_values(user)
        | {
            "changes": list_changes(user, **STAGE),
            "checked rollout": user.do("GET", f"{content_0_2.ADMIN}/cs/rollout/list", **STAGE),
            ONLY_IN_FOLDERS: instances,
        }
    )


if __name__ == "__main__":
    content_0_2.main(__doc__, write, read)
