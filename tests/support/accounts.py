"""Manage the users of a running node over its API, as an administrator."""

import time
from collections.abc import Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from support.patience import PATIENCE_S
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

ADMINISTRATOR_PASSWORD = "correct horse battery staple"
AUTH = "/nacos/v3/auth"
SCRYPT_WITHIN_S = PATIENCE_S
"""Hashing a password takes long on a busy machine."""


def log_in(port: int, user: str, password: str) -> str:
    """Log in and return the token of the user."""
    form = {"username": user, "password": password}
    answer = call_http(port, "POST", f"{AUTH}/user/login", form=form, within_s=SCRYPT_WITHIN_S)
    assert answer.status == 200, answer
    token: str = answer.json["accessToken"]
    return token


def wait_for_administrator(nodes: Iterable[NodeProcess]) -> None:
    """Wait until all members of a new cluster accept logins. Earlier releases are ready before that."""
    form = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    deadline = time.monotonic() + PATIENCE_S
    for node in nodes:
        attempt = partial(call_http, node.port, "POST", f"{AUTH}/user/login", form=form, within_s=SCRYPT_WITHIN_S)
        while (answer := attempt()).status != 200:
            assert answer.status in (429, 503), answer
            assert time.monotonic() < deadline, "the leader did not set the password in time"
            time.sleep(0.05)


class Accounts:
    """An administrator session at a node."""

    def __init__(self, port: int, password: str = ADMINISTRATOR_PASSWORD) -> None:
        self.port = port
        self.token = log_in(port, "nacos", password)

    def do(self, method: str, path: str, **fields: str) -> Any:
        """Send a request below ``AUTH`` and return its data. Fail unless it succeeds."""
        where: Mapping[str, Any] = {"form": fields} if method in ("POST", "PUT") else {"query": fields}
        headers = {"accessToken": self.token}
        answer = call_http(self.port, method, f"{AUTH}/{path}", headers=headers, within_s=SCRYPT_WITHIN_S, **where)
        assert (answer.status, answer.json["code"]) == (200, 0), answer
        return answer.json["data"]

    def add(self, user: str, **actions: str) -> str:
        """Create a user with its own role. Return its token. ``actions``: r, w or rw per namespace, or for ``all``."""
        self.do("POST", "user", username=user, password=f"password of {user}")
        self.do("POST", "role", role=f"role-{user}", username=user)
        for namespace, action in actions.items():
            self.permit(user, f"{'*' if namespace == 'all' else namespace}:*:*", action)
        return log_in(self.port, user, f"password of {user}")

    def permit(self, user: str, resource: str, action: str) -> None:
        """Grant a permission to a user created by ``add``."""
        self.do("POST", "permission", role=f"role-{user}", resource=resource, action=action)

    def forbid(self, user: str, resource: str, action: str) -> None:
        """Revoke a permission."""
        self.do("DELETE", "permission", role=f"role-{user}", resource=resource, action=action)
