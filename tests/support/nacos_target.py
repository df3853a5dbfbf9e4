"""The Nacos of a test in `tests/nacos`: a running one, its recording, or a node in its place."""

import io
import os
import subprocess
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, redirect_stderr, redirect_stdout
from functools import cached_property
from typing import TYPE_CHECKING, Any

import httpx

import nacos_core
from nacos_core import cli
from support.commands import Printed
from support.older_api import OlderApi
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.recorded_nacos import RecordedNacos


class Nacos:
    """A server with requests that do not use the code under test, and shortcuts for the client and the commands."""

    def __init__(
        self,
        url: str,
        password: str | None,
        run_id: str,
        *,
        release: str,
        is_real: bool,
        recording: RecordedNacos | None = None,
        restart: Callable[[], AbstractContextManager[None]] | None = None,
    ) -> None:
        self.url = url
        self.password = password
        """Of the user `nacos`. None: authentication is off."""
        self.run_id = run_id
        self.release = release
        """Its first two numbers, such as `2.4`."""
        self.is_real = is_real
        self.recording = recording
        self.restart = restart
        """Returns a block that begins the restart, and waits for the server at its end."""
        kind = httpx.Client if release.startswith("3") else OlderApi
        self._http = kind(base_url=f"{url}/nacos", timeout=PATIENCE_S, trust_env=False, verify=False)

    def close(self) -> None:
        self._http.close()

    def unique(self, name: str) -> str:
        """Return a name that no other test uses. Namespaces, users and roles with such names end with the test."""
        return f"{name}-{self.run_id}"

    def alias(self, text: str, name: str) -> None:
        """Record `name` in place of a text that differs in each run, such as the address of a node."""
        if self.recording is not None:
            self.recording.alias(text, name)

    def settle(self, seconds: float = 1.5) -> None:
        """Wait for a running Nacos, because it updates its lists and its caches after a delay."""
        if self.is_real:
            time.sleep(seconds)

    def prepare_quota(self, namespace: str) -> None:
        """Create the row for a quota in the database, because Nacos 2.2 to 2.5.0 cannot do that in MySQL."""
        if self.is_real and (command := os.environ.get("NACOS_TEST_SQL")):
            statement = f"INSERT IGNORE INTO tenant_capacity (tenant_id) VALUES ('{namespace}');"
            subprocess.run(command, shell=True, input=statement, text=True, check=True)

    @cached_property
    def http(self) -> httpx.Client:
        """A client for paths below `/nacos/`, with the token of the administrator."""
        if self.password is not None:
            response = self._http.post("v1/auth/login", data={"username": "nacos", "password": self.password})
            assert response.status_code == 200, f"login as nacos: {response.text}"
            token = self._http.headers["accessToken"] = response.json()["accessToken"]
            if isinstance(self._http, OlderApi):
                self._http.headers["Authorization"] = f"Bearer {token}"
        return self._http

    @cached_property
    def namespace(self) -> str:
        """The id of a new namespace."""
        name = self.unique("test")
        self.call("POST", "v3/admin/core/namespace", namespaceId=name, namespaceName=name)
        return name

    def call(self, method: str, path: str, **fields: str) -> Any:
        """Send a request that must succeed, and return its data."""
        response = self.http.request(method, path, params=fields)
        assert response.status_code == 200, response.text
        assert response.json()["code"] in (0, 200), response.text
        return response.json()["data"]

    @property
    def options(self) -> list[str]:
        """The options of a command for this server. The last ones log in as the administrator."""
        login = [] if self.password is None else ["--username", "nacos", "--password", self.password]
        return ["--server", self.url, "--timeout", str(PATIENCE_S), *login]

    def run(self, *arguments: object) -> Printed:
        """Run a command in this process, as the administrator unless the arguments name a user."""
        words = [*map(str, arguments), *self.options[: 4 if "--username" in arguments else None]]
        with redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()) as err:
            code = cli.main(words)
        return Printed(code, out.getvalue(), err.getvalue())

    def connect(self, **options: Any) -> Any:
        """Open a client for `namespace`, as the administrator unless the options name a user."""
        login = {} if self.password is None else {"username": "nacos", "password": self.password}
        defaults = {"namespace": self.namespace, "request_timeout_seconds": PATIENCE_S}
        return nacos_core.connect(self.url, **(defaults | login | options))

    def clean_up(self) -> None:
        """Remove the namespaces, users and roles whose names came from `unique`, and such names in `public`."""
        self._empty("public", self.run_id)
        for each in self._list("v3/admin/core/namespace/list"):
            if self.run_id in each["namespace"]:
                self._empty(each["namespace"], "")
                self.http.delete("v3/admin/core/namespace", params={"namespaceId": each["namespace"]})
        for kind, names in (
            ("permission", ("role", "resource", "action")),
            ("role", ("role",)),
            ("user", ("username",)),
        ):
            for each in self._list(f"v3/auth/{kind}/list", search="accurate"):
                if self.run_id in each[names[0]]:
                    self.http.delete(f"v3/auth/{kind}", params={name: each[name] for name in names})

    def _empty(self, namespace: str, part: str) -> None:
        place = {"namespaceId": namespace}
        for each in self._list("v3/admin/cs/config/list", search="blur", dataId="", groupName="", **place):
            if part in each["dataId"]:
                key = place | {"dataId": each["dataId"], "groupName": each["groupName"]}
                self.http.delete("v3/admin/cs/config", params=key)
        for each in self._list("v3/admin/ns/service/list", **place):
            if part in each["name"]:
                self._remove_service(place | {"serviceName": each["name"], "groupName": each["groupName"]})

    def _remove_service(self, service: dict[str, str]) -> None:
        found = self.http.get("v3/admin/ns/service", params=service).json().get("data")
        if isinstance(found, dict):
            for cluster in found["clusterMap"]:
                for each in self._list("v3/admin/ns/instance/list", clusterName=cluster, **service):
                    instance = {name: each[name] for name in ("ip", "port", "clusterName", "ephemeral")}
                    self.http.delete("v3/admin/ns/instance", params=service | instance)
        self.http.delete("v3/admin/ns/service", params=service)

    def _list(self, path: str, **fields: str) -> list[Any]:
        response = self.http.get(path, params={"pageNo": "1", "pageSize": "500"} | fields)
        found = response.json()["data"] if response.status_code == 200 else []
        return found["pageItems"] if isinstance(found, dict) else found
