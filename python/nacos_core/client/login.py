"""Access tokens: obtained with user name and password, and renewed before they expire (protocol/http.md section 4)."""

from typing import TYPE_CHECKING, Final

import anyio
import msgspec

from nacos_core import limits
from nacos_core.client.errors import AccessDenied, Unreachable, reason_of
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls, http_context

if TYPE_CHECKING:
    import httpx
import ssl

_PATHS: Final = ("/nacos/v3/auth/user/login", "/nacos/v1/auth/users/login")
"""Nacos 2.x has only the second path."""


class _LoggedIn(msgspec.Struct, rename="camel"):
    access_token: str
    token_ttl: float


class Login:
    """Login of one user. Each server issues its own token."""

    def __init__(
        self,
        username: str,
        password: str,
        tls: Tls | None = None,
        *,
        timeout_seconds: float = limits.CLIENT_CONNECT_SECONDS,
    ) -> None:
        import httpx  # noqa: F401 - imported now, so that no request has to wait for the import

        self._tls = tls
        self._timeout_seconds = timeout_seconds
        self._form = {"username": username, "password": password}
        self._tokens: dict[ServerAddress, tuple[str, float, float]] = {}
        """Per server: the token, the time when it was obtained, and the time to renew it."""
        self._lock = anyio.Lock()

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
                response = await self._fetch(server)
                token, now = response.access_token, anyio.current_time()
                self._tokens[server] = (token, now, now + response.token_ttl * limits.CLIENT_TOKEN_LIFE)
        return token

    def is_old(self, server: ServerAddress) -> bool:
        """Return whether the token is so old that it may be invalid, so that a new one may be accepted."""
        _, fetched_at, _ = self._tokens.get(server, ("", anyio.current_time(), 0.0))
        return anyio.current_time() - fetched_at > limits.CLIENT_TOKEN_FRESH_SECONDS

    def forget(self, server: ServerAddress) -> None:
        """Delete the token after the server has refused it."""
        self._tokens.pop(server, None)

    async def _fetch(self, server: ServerAddress) -> _LoggedIn:
        import httpx

        async with httpx.AsyncClient(
            base_url=server.url,
            timeout=httpx.Timeout(self._timeout_seconds, connect=limits.CLIENT_CONNECT_SECONDS),
            trust_env=False,
            verify=http_context(self._tls),
        ) as http:
            try:
                for path in _PATHS:
                    response = await http.post(path, data=self._form)
                    if response.status_code not in (404, 501):
                        break
            except httpx.TimeoutException:
                raise Unreachable(f"{server}: login: no response in time") from None
            except (httpx.HTTPError, ssl.SSLError) as error:  # httpx does not wrap a refused client certificate
                raise Unreachable(f"{server}: login: {reason_of(error)}") from None
        return _read(server, response)


def _read(server: ServerAddress, response: "httpx.Response") -> _LoggedIn:
    if response.status_code == 200:
        try:
            return msgspec.json.decode(response.content, type=_LoggedIn)
        except msgspec.MsgspecError:
            raise Unreachable(f"{server}: the response to the login is not one of a Nacos server") from None
    if response.status_code in (401, 403):
        raise AccessDenied(f"{server}: wrong user name or password", 403)
    raise Unreachable(f"{server}: login failed with HTTP status {response.status_code}")
