"""The commands ``user``, ``role`` and ``permission`` with a real node, and with answers in the format of Nacos 3."""

import json
import os
import pty
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import parse_qs, urlsplit

import pytest

import nacos_core
from cli.process.test_client_commands import COMMAND, Tool
from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

PATIENT = ("--timeout", str(PATIENCE_S))
"""Logins hash the password, which is slow beside other tests."""


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(
        tmp_path_factory.mktemp("accounts"), "--auth", "on", "--log-level", "debug", environment=environment
    ) as node:
        yield node
    assert "Traceback" not in node.errors
    assert "anns" not in node.errors, "passwords are not logged"


@pytest.fixture
def tool(guarded: NodeThread, tmp_path: Path) -> Tool:
    made = Tool(guarded, tmp_path)
    made.environment["NACOS_CORE_ADMIN_PASSWORD"] = ADMINISTRATOR_PASSWORD
    return made


def may_read(tool: Tool, user: str, password: str) -> bool:
    arguments = ("config", "list", "--namespace", "dev", "--username", user, *PATIENT)
    done = tool.run(*arguments, NACOS_CORE_PASSWORD=password)
    assert done.returncode in (0, 1), done.stderr
    return done.returncode == 0


def test_user_gets_access_by_role_and_permission(tool: Tool) -> None:
    tool.run_ok("namespace", "add", "dev", *PATIENT)
    assert tool.run("user", "add", "ann", *PATIENT, NACOS_CORE_NEW_PASSWORD="anns-own").stdout == "added ann\n"
    assert not may_read(tool, "ann", "anns-own")
    tool.run_ok("role", "add", "reads-dev", "ann", *PATIENT)
    tool.run_ok("permission", "add", "reads-dev", "dev:*:*", "r", *PATIENT)
    assert may_read(tool, "ann", "anns-own")
    assert tool.json("user", "list", *PATIENT)[0] == {"username": "ann", "roles": ["reads-dev"]}
    permission = {"resource": "dev:*:*", "action": "r"}
    assert {"role": "reads-dev", "users": ["ann"], "permissions": [permission]} in tool.json("role", "list", *PATIENT)
    assert tool.json("permission", "list", "reads-dev", *PATIENT) == [{"role": "reads-dev"} | permission]
    assert "reads-dev ann r dev:*:*" in " ".join(tool.run_ok("role", "list", *PATIENT).split())

    tool.run_ok("user", "password", "ann", *PATIENT, stdin="anns-new\n")
    assert (may_read(tool, "ann", "anns-own"), may_read(tool, "ann", "anns-new")) == (False, True)
    tool.run_ok("permission", "remove", "reads-dev", "dev:*:*", "r", *PATIENT)
    assert not may_read(tool, "ann", "anns-new")
    tool.run_ok("role", "remove", "reads-dev", "ann", *PATIENT)
    tool.run_ok("user", "remove", "ann", *PATIENT)
    assert [each["username"] for each in tool.json("user", "list", *PATIENT)] == ["nacos"]


def test_one_command_gives_an_application_its_account(tool: Tool) -> None:
    def add(*namespaces: str):
        options = [word for each in namespaces for word in ("--application-in", each)]
        return tool.run("user", "add", "orders", *options, *PATIENT, stdin="orders-own")

    tool.run_ok("namespace", "add", "shop", *PATIENT)
    assert "did you mean shop?" in add("shpo").stderr
    for _ in range(2):  # its role goes with it
        assert add("shop", "public").returncode == 0
        for namespace in ("shop", "public"):
            login = {"username": "orders", "password": "orders-own", "request_timeout_seconds": PATIENCE_S}
            with nacos_core.connect(tool.environment["NACOS_CORE_SERVER"], namespace=namespace, **login) as client:
                client.naming.register("orders", "127.0.0.1", 80)
                with client.locks.hold("job"):
                    assert (client.config.get("a"), len(client.naming.list("orders").hosts)) == (None, 1)
                with pytest.raises(nacos_core.AccessDenied):
                    client.config.publish("a", "1")
        assert "existing role orders" in add("shop").stderr
        tool.run_ok("user", "remove", "orders", *PATIENT)


@pytest.mark.thorough
def test_role_removal_for_all_users_deletes_permissions(tool: Tool) -> None:
    tool.run_ok("user", "add", "bob", *PATIENT, stdin="bobs-own")
    tool.run_ok("role", "add", "ops", "bob", *PATIENT)
    tool.run_ok("permission", "add", "ops", "*:*", "rw", *PATIENT)
    for unclear in ([], [""], ["bob", "--all-users"]):
        assert tool.run("role", "remove", "ops", *unclear).returncode == 2
    assert tool.json("role", "remove", "ops", "--all-users", *PATIENT) == {"removed": "ops"}
    assert tool.json("permission", "list", *PATIENT) == []
    tool.run_ok("user", "remove", "bob", *PATIENT)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["user", "remove", "nobody"], "there is no user nobody"),
        (["user", "remove", ""], "there is no user"),
        (["user", "remove", "nacos"], "cannot delete admin: nacos"),
        (["role", "add", "ops", "nobody"], "user 'nobody' not found!"),
        (["role", "remove", "ops", "nobody"], "nobody does not have the role ops"),
        (["role", "remove", "ops", "--all-users"], "there is no role ops"),
        (["permission", "add", "ops", "dev:*:*", "r"], "role ops not found!"),
        (["permission", "remove", "ops", "dev:*:*", "r"], "ops does not have exactly r on dev:*:*"),
    ],
)
def test_account_command_without_its_object_exits_with_1(tool: Tool, arguments: list[str], reason: str) -> None:
    refused = tool.run(*arguments, *PATIENT)
    assert (refused.returncode, refused.stdout) == (1, "")
    assert reason in refused.stderr


@pytest.mark.parametrize(
    ("typed", "environment", "reason"),
    [
        ("", {}, "stdin has no password"),
        ("a\nb\n", {}, "stdin has several lines"),
        ("anns-own", {"NACOS_CORE_NEW_PASSWORD": " "}, "NACOS_CORE_NEW_PASSWORD has no password"),
    ],
)
def test_user_is_not_created_without_a_password(
    tool: Tool, typed: str, environment: dict[str, str], reason: str
) -> None:
    refused = tool.run("user", "add", "eve", stdin=typed, **environment)
    assert (refused.returncode, refused.stdout, reason in refused.stderr) == (2, "", True), refused.stderr


def run_at_prompt(tool: Tool, *arguments: str, typed: list[str]) -> tuple[int, str]:
    """Run a command in a terminal of its own, answer each of its prompts, and return its exit code and output."""
    terminal, its_side = pty.openpty()  # not `pty.fork`, because this process has threads
    log_in = "import os, sys; os.login_tty(0); os.execv(sys.argv[1], sys.argv[1:])"
    process = subprocess.Popen(
        [sys.executable, "-c", log_in, *COMMAND, *arguments], stdin=its_side, env=tool.environment
    )
    os.close(its_side)
    shown, answers = b"", [f"{each}\n".encode() for each in typed]
    try:
        while part := os.read(terminal, 4096):
            shown += part
            if answers and part.endswith(b": "):
                os.write(terminal, answers.pop(0))
    except OSError:  # the command has ended
        pass
    os.close(terminal)
    return process.wait(), shown.decode()


@pytest.mark.thorough
def test_password_prompt_hides_and_repeats_the_password(tool: Tool) -> None:
    code, shown = run_at_prompt(tool, "user", "add", "joe", *PATIENT, typed=["joes-own", "another"])
    assert (code, "the two passwords differ" in shown) == (2, True)
    code, shown = run_at_prompt(tool, "user", "add", "joe", *PATIENT, typed=["joes-own", "joes-own"])
    assert (code, "New password of joe: " in shown, "joes-own" in shown) == (0, True, False)
    tool.run_ok("user", "remove", "joe", *PATIENT)


@contextmanager
def nacos(users: list[dict[str, str]]) -> Iterator[tuple[str, list[tuple[str, str, str]]]]:
    """Serve pages of one account each, as Nacos 3 does. Yield the URL and the received requests."""
    received: list[tuple[str, str, str]] = []

    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            url = urlsplit(self.path)
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            received.append((self.command, url.path, body))
            data: object = "ok!"
            if self.command == "GET":
                found = users if url.path == "/nacos/v3/auth/user/list" else []
                number = int(parse_qs(url.query)["pageNo"][0])
                data = {
                    "totalCount": len(found),
                    "pageNumber": number,
                    "pagesAvailable": len(found),
                    "pageItems": found[number - 1 : number],
                }
            answer = json.dumps({"code": 0, "message": "success", "data": data}).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_PUT = answer

        def log_message(self, format: str, *arguments: object) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", received
        server.shutdown()


def test_user_commands_hide_hashes_and_passwords_of_nacos(tool: Tool) -> None:
    tool.environment.pop("NACOS_CORE_ADMIN_PASSWORD")
    users = [{"username": name, "password": "$2a$10$hash"} for name in ("ann", "bob")]
    with nacos(users) as (url, received):
        shown = tool.run("user", "list", "--json", "--server", url)
        changed = tool.run("user", "password", "ann", "--server", url, stdin="new&own")
    assert json.loads(shown.stdout) == [{"username": name, "roles": []} for name in ("ann", "bob")]
    assert changed.returncode == 0
    assert received[-1] == ("PUT", "/nacos/v3/auth/user", "username=ann&newPassword=new%26own"), "not in the URL"
