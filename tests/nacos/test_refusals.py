"""Commands that need nacos-core change nothing at Nacos, and say that it is Nacos."""

import shlex
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from nacos_core import NotSupported
from nacos_core.client.administration.remote import Remote
from nacos_core.client.http.api import AdminApi
from nacos_core.client.servers import parse_servers
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.nacos_target import Nacos

COMMANDS = {
    "config": [
        "rollback a 1",
        "gray list a",
        "gray start a 2 --percent 10",
        "gray promote a",
        "gray stop a",
    ],
    "namespace": ["protect dev", "unprotect dev"],
    "changes": [
        "approve request-1 --revision 1",
        "reject request-1",
        "withdraw request-1",
        "submit request-1",
        "renew request-1",
        "schedule request-1 --now",
    ],
    "cluster": ["list", "add 127.0.0.1:1", "remove 127.0.0.1:1", "transfer", "finish-upgrade"],
    "token": ["list", "remove ci"],
    "webhook": ["list", "add w http://127.0.0.1:1/", "change w", "test w", "remove w"],
    "key": ["status"],
    "backup": ["file"],
}


@pytest.mark.parametrize("tool", COMMANDS)
def test_command_says_that_the_server_is_nacos(
    nacos: Nacos, tool: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    results = {each: nacos.run(tool, *shlex.split(each)) for each in COMMANDS[tool]}
    assert not {each: it for each, it in results.items() if (it.code, it.out) != (1, "") or "is Nacos" not in it.err}
    assert not list(tmp_path.glob("file*"))


@pytest.mark.with_login
def test_request_for_a_review_publishes_nothing(nacos: Nacos) -> None:
    refused = nacos.run("config", "set", "a", "1", "--review", "why", "--namespace", nacos.namespace)
    assert (refused.code, refused.err.count("\n"), "is Nacos" in refused.err) == (1, 1, True), refused
    assert nacos.run("config", "list", "--namespace", nacos.namespace, "--json").json() == []


@pytest.mark.without_grpc
async def test_wrong_path_is_not_blamed_on_nacos(nacos: Nacos) -> None:
    fields = {"namespaceId": "", "pageSize": 2000, "state": "pending"}
    async with AdminApi(parse_servers(f"{nacos.url}/wrong"), timeout_seconds=PATIENCE_S) as admin:
        with pytest.raises(NotSupported, match="add that path to its address"):
            await Remote(admin, "public").send("GET", "/nacos/v3/admin/review/request/list", **fields)
