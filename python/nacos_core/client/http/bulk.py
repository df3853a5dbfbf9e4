"""Sends many small GET requests, as for a migration. ``http.client`` in a thread is much faster than httpx2."""

import http.client
import ssl
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from nacos_core.client.errors import NotFound, ServerRefused, Unreachable
from nacos_core.client.http.confirmation import Declined
from nacos_core.client.http.responses import NoSuchPath, parse_response
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress

if TYPE_CHECKING:
    from nacos_core.client.tls import Tls


def read_many(
    server: ServerAddress,
    path: str,
    queries: Iterable[Mapping[str, str]],
    *,
    headers: Mapping[str, str],
    tls: Tls | None,
    timeout_seconds: float,
) -> list[Any]:
    """Send one request after the other over one connection. Return their data; None for missing objects.

    Raises:
        Unreachable: the server does not answer.
    """
    if server.is_secure:
        connection: http.client.HTTPConnection = http.client.HTTPSConnection(
            server.host, server.http_port, timeout=timeout_seconds, context=None if tls is None else tls.http
        )
    else:
        connection = http.client.HTTPConnection(server.host, server.http_port, timeout=timeout_seconds)
    results = []
    try:
        for query in queries:
            response = _send(connection, f"{server.path_of(path)}?{urlencode(query)}", headers)
            results.append(_parse(response.status, response.read()))
    except (OSError, http.client.HTTPException) as error:
        raise Unreachable(f"{server}: {explain(error, tls)}") from None
    finally:
        connection.close()
    return results


def _send(connection: http.client.HTTPConnection, target: str, headers: Mapping[str, str]) -> http.client.HTTPResponse:
    """Connect anew if the server has closed a kept connection, as ``exchange.Pool`` does."""
    is_kept = connection.sock is not None
    try:
        connection.request("GET", target, headers=dict(headers))
        return connection.getresponse()
    except ConnectionError, ssl.SSLEOFError:
        if not is_kept:
            raise
    connection.close()
    return _send(connection, target, headers)


def _parse(status: int, body: bytes) -> Any:
    try:
        return parse_response(status, body)
    except NotFound, NoSuchPath:
        return None
    except ServerRefused as error:
        if status == 503:
            raise Declined(str(error), error.code) from None
        raise
