"""Users of a server with the protected namespace ``prod``, for tests of reviews."""

import io
import zipfile
from collections.abc import Mapping
from typing import Any

from support.accounts import Accounts
from support.wire.client import HttpAnswer, call_http

CONFIG = "/nacos/v3/admin/cs/config"
PROTECTION = "/nacos/v3/admin/review/protection"
REQUEST = "/nacos/v3/admin/review/request"
KEY = {"namespaceId": "prod", "groupName": "G", "dataId": "a.yaml"}
MULTIPART = {"Content-Type": "multipart/form-data; boundary=mark"}


def upload_of(contents: Mapping[str, str]) -> bytes:
    """Return the body that imports these contents by their data ids into the group G."""
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as files:
        for name, content in contents.items():
            files.writestr(f"G/{name}", content)
    head = b'--mark\r\nContent-Disposition: form-data; name="file"; filename="a.zip"\r\n\r\n'
    return head + archive.getvalue() + b"\r\n--mark--\r\n"


class User:
    """A user who sends requests to one node."""

    def __init__(self, port: int, token: str) -> None:
        self.port, self.token = port, token

    def ask(self, method: str, path: str, body: bytes | None = None, /, **fields: Any) -> HttpAnswer:
        headers = {"accessToken": self.token} | (MULTIPART if body and body.startswith(b"--") else {})
        if body is None and method in ("POST", "PUT"):
            return call_http(self.port, method, path, form=fields, headers=headers)
        return call_http(self.port, method, path, fields, body, headers)

    def do(self, method: str, path: str, /, **fields: Any) -> Any:
        """Return the data of a request that must succeed."""
        answer = self.ask(method, path, **fields)
        assert (answer.status, answer.json.get("code")) == (200, 0), answer
        return answer.json["data"]

    def publish(self, content: str, **fields: Any) -> HttpAnswer:
        return self.ask("POST", CONFIG, **KEY | {"content": content} | fields)

    def request(self, content: str, **fields: Any) -> int:
        """Open a request for a publication, and return its id."""
        return id_of(self.publish(content, **{"review": "open", "changeMessage": "more threads"} | fields))

    def show(self, id: int, **fields: Any) -> Any:
        return self.do("GET", REQUEST, id=id, **fields)

    def state(self, id: int) -> str:
        return str(self.show(id)["request"]["state"])

    def approve(self, id: int, revision: int = 1) -> HttpAnswer:
        return self.ask("POST", f"{REQUEST}/approve", id=id, revision=revision)

    def content(self, **key: str) -> str | None:
        answer = self.ask("GET", CONFIG, **KEY | key)
        return None if answer.status == 404 else str(answer.json["data"]["content"])


def id_of(answer: HttpAnswer) -> int:
    """Return the id of the request that a write has opened."""
    assert (answer.status, answer.json["code"]) == (202, 20202), answer
    return int(answer.json["data"]["id"])


class Team:
    """An administrator, and ann and bob, who may write everything. ``prod`` has one configuration, and is protected."""

    def __init__(self, port: int) -> None:
        self.accounts = Accounts(port)
        self.admin = User(port, self.accounts.token)
        self.ann, self.bob = self.add("ann", all="rw"), self.add("bob", all="rw")
        self.admin.do("POST", "/nacos/v3/admin/core/namespace", namespaceId="prod", namespaceName="prod")
        assert self.admin.publish("threads: 1\n").status == 200
        self.protect()

    def add(self, name: str, **actions: str) -> User:
        return User(self.accounts.port, self.accounts.add(name, **actions))

    def protect(self, **exemptions: str) -> None:
        self.admin.do("PUT", PROTECTION, namespaceId="prod", **exemptions)

    def force(self, content: str, **fields: Any) -> None:
        """Publish without a review."""
        answer = self.admin.publish(content, review="override", changeMessage="outage", **fields)
        assert answer.status == 200, answer

    def audited(self, action: str) -> list[tuple[str, str, str]]:
        """Return user, object and details of the audit entries, the oldest first."""
        entries = self.admin.do("GET", "/nacos/v3/auth/audit/list", action=action)["entries"]
        return [(each["user"], each["object"], each.get("detail", "")) for each in reversed(entries)]
