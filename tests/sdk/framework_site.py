"""A node with applications of one framework. Their programs are in `frameworks/`; `harness.Client` controls them."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from harness import Client, ClientKind, unique
from java_build import TOOLCHAIN, build_framework
from support.accounts import log_in
from support.node_process import NodeProcess
from support.tools import need
from support.wire.client import call_http

PASSWORD = "correct-horse"


class Site:
    """If it is guarded, applications log in and use a namespace of their own."""

    def __init__(self, kind: ClientKind, node: NodeProcess, stack: ExitStack, *, is_guarded: bool) -> None:
        self.node = node
        self._kind, self._command, self._stack = kind, kind.build(), stack
        self._fields: dict[str, str] = {}
        self._environment: dict[str, str] = {}
        if is_guarded:
            self._fields = {"accessToken": log_in(node.port, "nacos", PASSWORD), "namespaceId": "shop"}
            self._environment = {"CLIENT_USERNAME": "nacos", "CLIENT_PASSWORD": PASSWORD, "CLIENT_NAMESPACE": "shop"}
            assert self.ask("POST", "core/namespace", namespaceName="shop")

    def start(self, **environment: str) -> Client:
        """Start an application, which ends with the site."""
        folder = self.node.folder.parent / unique(self._kind.name)
        started = Client(self._kind, self._command, self.node.address, folder, self._environment | environment)
        self._stack.callback(started.kill)
        return started.wait_ready()

    def ask(self, method: str, path: str, **fields: str) -> Any:
        """Send a request of the admin API and return the data of the response; None if the object does not exist."""
        where = {"form" if method == "POST" else "query": self._fields | fields}
        answer = call_http(self.node.port, method, f"/nacos/v3/admin/{path}", **where)
        assert answer.status in (200, 404), answer
        return answer.json["data"] if answer.status == 200 else None

    def publish(self, data_id: str, group: str, content: str) -> None:
        assert self.ask("POST", "cs/config", dataId=data_id, groupName=group, content=content) is True

    def remove(self, data_id: str, group: str) -> None:
        assert self.ask("DELETE", "cs/config", dataId=data_id, groupName=group) is True

    def read(self, data_id: str, group: str) -> str:
        """Return the content of a configuration; empty if there is none."""
        return str((self.ask("GET", "cs/config", dataId=data_id, groupName=group) or {}).get("content", ""))

    def listed(self, service: str) -> list[int]:
        return sorted(each["port"] for each in self.ask("GET", "ns/instance/list", serviceName=service) or [])


@contextmanager
def open_site(module: str, program: str, folder: Path, *, is_guarded: bool) -> Iterator[Site]:
    need(*TOOLCHAIN)
    kind = ClientKind(module, TOOLCHAIN, partial(build_framework, module, program))
    guard = ("--auth", "on") if is_guarded else ()
    with ExitStack() as stack:
        node = NodeProcess(folder / "node", *guard, environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD})
        yield Site(kind, stack.enter_context(node), stack, is_guarded=is_guarded)
    assert "Traceback" not in node.errors
