"""Reads the HTTP responses of all versions of the API, and those of proxies in front of it."""

from collections.abc import Callable
from typing import Any, Final

import httpx
import msgspec

from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused, Unreachable, refine
from nacos_core.client.remedies import PATH_REMEDY, USES_TLS, demands_tls
from nacos_core.client.servers import ServerAddress
from nacos_core.common.names import ERROR_HEADER
from nacos_core.common.partial_writes import PartlyWritten
from nacos_core.errors import OutcomeUnknown

OnReceipt = Callable[[object], None]

_NOT_FOUND: Final = (20004, 404)
_ACCESS_DENIED: Final = (10001, 403)
_PLAIN: Final = (b"", b"ok", b"null")
"""Bodies of successful responses of 1.x that have no data."""


class NoSuchPath(Exception):
    """The server does not have this version of the API."""


async def read_response(server: ServerAddress, response: httpx.Response, on_receipt: OnReceipt | None) -> Any:
    """Return the data of a response, or raise its error."""
    body = await response.aread()
    _check_sender(server, response, body)
    try:
        return parse_response(response.status_code, body, on_receipt)
    except ServerRefused as error:
        raise refine(error, response.headers.get(ERROR_HEADER)) from None


def _check_sender(server: ServerAddress, response: httpx.Response, body: bytes) -> None:
    """Raise an error with a remedy if the response shows that the request did not reach the API."""
    status = response.status_code
    if not server.is_secure and demands_tls(status, body):
        raise Unreachable(f"{server}: port {server.http_port} {USES_TLS}")
    if response.has_redirect_location:
        place = response.headers["location"].partition("?")[0]
        raise Unreachable(f"{server}: redirects to {place}: use the final address of the server")
    is_page = body.lstrip().startswith(b"<") and "html" in response.headers.get("content-type", "")
    if status == 404 and (is_page or b'"path":' in body):  # the second is the error page of Spring
        raise NoSuchPath(f"{server} has no {response.url.path}: {PATH_REMEDY}")
    if status == 200 and not body and "/v3/auth/" in response.url.path:  # Nacos 3.1 loses the text of these errors
        causes = "the name may exist already or be reserved, or the user or role may not exist"
        raise ServerRefused(f"Nacos has refused the change without a reason: {causes}", 400)
    if status == 200 and is_page:
        raise Unreachable(f"{server}: answers with a web page: {PATH_REMEDY}")
    if status in (502, 503, 504) and is_page:
        text = f"{server}: the proxy gets no answer from the server (status {status})"
        raise (
            Unreachable(text) if response.request.method == "GET" else OutcomeUnknown(f"{text}; the outcome is unknown")
        )


def parse_response(status: int, body: bytes, on_receipt: OnReceipt | None = None) -> Any:
    """Return the data of a response of any version."""
    try:
        response = msgspec.json.decode(body)
    except msgspec.MsgspecError:
        response = None
    code = response.get("code") if isinstance(response, dict) else None
    if code is None or (status in (404, 405, 410, 501) and code == status):
        if status == 200 and (response is not None or body.strip() in _PLAIN):
            return response  # 1.x sends the data without an envelope
        detail = response.get("message") if isinstance(response, dict) else None
        text = str(detail or body.decode(errors="replace").strip()[:200] or f"HTTP status {status}")
        if status in (401, 403):
            raise AccessDenied(text, status)
        if status in (404, 405, 410, 501):
            raise NoSuchPath(text)
        raise ServerRefused(text, status)
    if code in (0, 200):
        if on_receipt and "change" in response:
            on_receipt(response["change"])
        return response.get("data")
    data, message = response.get("data"), response.get("message")
    detail = data.get("detail") if isinstance(data, dict) else data  # of imports and clones
    text = str(detail if isinstance(detail, str) and detail else message or f"code {code}")
    if code in _NOT_FOUND:
        raise NotFound(text, code)
    if code in _ACCESS_DENIED:
        raise AccessDenied(text, code)
    if code == PartlyWritten.code[0] and status == 504:
        raise OutcomeUnknown(text)
    raise ServerRefused(text, code, data)
