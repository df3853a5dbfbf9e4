"""Messages of changes in real processes: the audit log, a restart, a backup, and members of the released version."""

from pathlib import Path
from typing import Any

from nacos_core.cli.backup import restore
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.node_thread import NodeThread
from support.wire.client import call_http

ADMIN = "/nacos/v3/admin"
KEY = {"dataId": "a", "groupName": "G"}


def publish(port: int, content: str, message: str, **more: str) -> None:
    form = KEY | {"content": content, "changeMessage": message} | more
    assert call_http(port, "POST", f"{ADMIN}/cs/config", form=form).json["data"] is True


def messages(port: int, **more: str) -> list[Any]:
    page = call_http(port, "GET", f"{ADMIN}/cs/history/list", KEY | {"withMessages": "true"} | more).json["data"]
    return [each.get("changeMessage") for each in reversed(page["pageItems"])]


def test_message_is_audited_and_part_of_a_backup(tmp_path: Path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    message, backup = "🚀\n" * 256, tmp_path / "backup"
    with NodeThread(tmp_path / "first", "--auth", "on", environment=environment) as node:
        login = {"accessToken": log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)}
        publish(node.port, "1", message, **login)
        publish(node.port, "2", "try it", tag="t", **login)
        entries = Accounts(node.port).do("GET", "audit/list", object="config/a")["entries"]
        assert [each["detail"] for each in entries] == ["release tag_t: try it", message]
        backup.write_bytes(call_http(node.port, "GET", f"{ADMIN}/core/backup", login).content)
    restored = NodeThread(tmp_path / "second", "--auth", "off")
    assert restore.main([str(backup), "--data", str(restored.data)]) == 0
    with restored:
        assert messages(restored.port) == [message, "try it"]
