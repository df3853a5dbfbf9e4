"""Access tokens: obtained with user name and password, and renewed before they expire (protocol/http.md section 4)."""

from importlib import import_module
from typing import TYPE_CHECKING, Final

import anyio
import msgspec

from nacos_core import limits
from nacos_core.client.errors import AccessDenied, ClientError, Unreachable
from nacos_core.client.remedies import PATH_REMEDY, USES_TLS, demands_tls, explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core.client.contexts import Context
    from nacos_core.client.http.exchange import Response


CLIENT_TOKEN_LIFE: Final = 0.9
"""Fraction of its lifetime after which a token is renewed (protocol/http.md section 4)."""
CLIENT_TOKEN_FRESH_SECONDS: Final = 1.0
"""If a server refuses a token that is newer than this, the token is not the cause."""


OLD_TOKEN: Final = ("token invalid", "token expired")
"""How the refusal of a token begins."""
_PATHS: Final = ("/nacos/v3/auth/user/login", "/nacos/v1/auth/users/login")
"""Nacos 2.x has only the second path."""
_UNHANDLED_REFUSAL: Final = b'"message":"No message available"'
"""Nacos 3.1 does not handle its own error for a wrong password, so Spring sends its error page with this text."""


class _LoggedIn(msgspec.Struct, rename="camel"):
    access_token: str
    token_ttl: float
    username: str | None = None


class _NoLogin(Unreachable):
    """The server answers, but not with a token or a refusal."""


class _NotYet(_NoLogin):
    """The server cannot check a password at the moment, as during its start."""


class Login:
    """Login of one user. Each server issues its own token.

    Args:
        origin: where the password comes from, if the user did not ask for this login. Requests are then sent without a
            token if the login fails, because the server may not need one.
    """

    def __init__(
        self,
        username: str,
        password: str,
        tls: Tls | None = None,
        *,
        timeout_seconds: float = limits.CLIENT_CONNECT_SECONDS,
        origin: str = "",
    ) -> None:
        if password:  # load httpx2 now: no request has to wait for the import, and no forked process finds it half done
            import_module("httpcore2")
            import_module("nacos_core.client.http.location")
            import_module("nacos_core.client.http.exchange")

        self.username: Final = username
        self.origin = origin
        self.failures: Final[dict[ServerAddress, ClientError]] = {}
        """Why a login with an ``origin`` has failed. It is not tried again."""
        self._tls = tls
        self._timeout_seconds = timeout_seconds
        self._form = {"username": username, "password": password}
        self._tokens: dict[ServerAddress, tuple[str, float, float]] = {}
        """Per server: the token, the time when it was obtained, and the time to renew it."""
        self._older_servers: set[ServerAddress] = set()
        """Servers with only the login of version 1. Nacos reads the header ``accessToken`` only from 2.1."""
        self._lock = anyio.Lock()

    async def headers(self, server: ServerAddress) -> dict[str, str]:
        """Return the headers of a request. Raises as ``token``."""
        if server in self.failures:
            return {}
        try:
            token = await self.token(server)
        except (AccessDenied, _NoLogin) as error:
            if not self.origin:
                raise
            if isinstance(error, _NotYet):
                return {}
            self.failures[server] = AccessDenied(f"{error} ({self.username} with {self.origin})", 403)
            return {}
        return {"accessToken": token} | ({"Authorization": f"Bearer {token}"} if server in self._older_servers else {})

    async def token(self, server: ServerAddress) -> str:
        """Return a valid token, and log in if necessary.

        Raises:
            AccessDenied: the user name or password is wrong.
            Unreachable: the server does not respond.
        """
        async with self._lock:
            now = anyio.current_time()
            token, _, renew_at = self._tokens.get(server, ("", now, now))
            if now >= renew_at:
                response = await self.fetch(server)
                token, now = response.access_token, anyio.current_time()
                self._tokens[server] = (token, now, now + response.token_ttl * CLIENT_TOKEN_LIFE)
        return token

    def is_old(self, server: ServerAddress) -> bool:
        """Return whether the token is so old that it may be invalid, so that a new one may be accepted."""
        _, fetched_at, _ = self._tokens.get(server, ("", anyio.current_time(), 0.0))
        return anyio.current_time() - fetched_at > CLIENT_TOKEN_FRESH_SECONDS

    def forget(self, server: ServerAddress) -> None:
        """Delete the token after the server has refused it."""
        self._tokens.pop(server, None)

    async def fetch(self, named: ServerAddress) -> _LoggedIn:
        """Log in. Raises as ``token``."""
        from nacos_core.client.http.connections import HttpClient
        from nacos_core.client.http.location import locate
        from nacos_core.client.http.requests import HttpFailure, Request

        server = await locate(named, self._tls)
        async with HttpClient(self._tls, self._timeout_seconds, connect_seconds=limits.CLIENT_CONNECT_SECONDS) as http:
            try:
                for path in _PATHS:
                    response = await http.send(server, Request("POST", path, form=self._form))
                    if response.status not in (404, 501):
                        break
            except HttpFailure as error:
                reason = "no response in time" if error.is_timeout else explain(error, self._tls)
                raise Unreachable(f"{server}: login: {reason}") from None
        if path != _PATHS[0]:
            self._older_servers.add(named)
        return _read(server, response)


class SavedLogin(Login):
    """The token of a context. Only a person can renew it."""

    def __init__(self, context: Context) -> None:
        super().__init__(context.username, "")
        self._token = context.token
        self.remedy = t"{action('login', context=context.name)} logs in again"

    async def headers(self, server: ServerAddress) -> dict[str, str]:
        """Return the token in the forms of all versions."""
        return {"accessToken": self._token, "Authorization": f"Bearer {self._token}"}

    async def token(self, server: ServerAddress) -> str:
        """Return the token."""
        return self._token


def _read(server: ServerAddress, response: Response) -> _LoggedIn:
    if response.status == 200:
        try:
            return msgspec.json.decode(response.body, type=_LoggedIn)
        except msgspec.MsgspecError:
            raise _NoLogin(f"{server}: the response to the login is not one of a Nacos server; {PATH_REMEDY}") from None
    if response.status in (401, 403):
        raise AccessDenied(f"{server}: wrong user name or password", 403)
    if response.status == 500 and _UNHANDLED_REFUSAL in response.body:
        raise AccessDenied(f"{server}: wrong user name or password (Nacos reports this as HTTP status 500)", 403)
    if demands_tls(response.status, response.body):
        raise Unreachable(f"{server}: port {server.http_port} {USES_TLS}")
    remedy = f"; {PATH_REMEDY}" if response.status == 404 else ""
    kind = _NotYet if response.status == 503 else _NoLogin
    raise kind(f"{server}: login failed with HTTP status {response.status}{remedy}")


def explain_denial(denied: AccessDenied, login: Login | None, server: ServerAddress) -> ClientError:
    """Return the error for a request that a server has denied."""
    if isinstance(login, SavedLogin) and any(each in str(denied) for each in (*OLD_TOKEN, "user not found")):
        return AccessDenied(t"{denied} ({login.remedy})", denied.code)
    denied.is_anonymous = login is None
    return denied if login is None else login.failures.get(server, denied)
