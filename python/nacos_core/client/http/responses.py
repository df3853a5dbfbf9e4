"""Reads the HTTP responses of all versions of the API, and those of proxies in front of it."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

import msgspec

from nacos_core.client.errors import AccessDenied, NotFound, ServerRefused, Unreachable, read_message, refine
from nacos_core.client.http.confirmation import Declined, StillChecking, Unconfirmed
from nacos_core.client.http.requests import Request
from nacos_core.client.remedies import PATH_REMEDY, USES_TLS, demands_tls
from nacos_core.client.servers import ServerAddress
from nacos_core.common.names import ERROR_HEADER, UNCONFIRMED_KIND
from nacos_core.common.partial_writes import PartlyWritten
from nacos_core.errors import Busy, MemberWasPaused, OutcomeUnknown, for_python

if TYPE_CHECKING:
    from nacos_core.client.http.exchange import Response


OnReceipt = Callable[[object], None]

_NOT_FOUND: Final = (20004, 404)
_ACCESS_DENIED: Final = (10001, 403)
_SUCCESS: Final = (0, 200)
_NO_ROUTE_STATUSES: Final = (404, 405, 410, 501)
_REDIRECT_STATUSES: Final = (301, 302, 303, 307, 308)
_PLAIN: Final = (b"", b"ok", b"null")
"""Bodies of successful responses of 1.x that have no data."""


class NoSuchPath(Exception):
    """The server does not have this version of the API."""


def read_response(server: ServerAddress, request: Request, response: Response, on_receipt: OnReceipt | None) -> Any:
    """Return the data of a response whose body has arrived, or raise its error."""
    _check_address(server, response)
    _check_page(server, request, response)
    if response.status == 200 and not response.body and "/v3/auth/" in request.path:
        # Nacos 3.1 loses the text of these errors.
        causes = "the name may exist already or be reserved, or the user or role may not exist"
        raise ServerRefused(f"Nacos has refused the change without a reason: {causes}", 400)
    try:
        return parse_response(response.status, response.body, on_receipt)
    except ServerRefused as error:
        kind = response.headers.get(ERROR_HEADER.lower())
        if kind == UNCONFIRMED_KIND:
            raise Unconfirmed(error, error.code) from None
        if kind == Busy.wire_kind and not request.is_retry:
            raise StillChecking(error, error.code) from None
        is_harmless = request.only_reads or request.is_retry or kind == MemberWasPaused.wire_kind
        if response.status == 503 and (is_harmless or _is_before_handler(response.body)):
            raise Declined(error, error.code, error.data) from None
        raise refine(error, kind) from None


def _is_before_handler(body: bytes) -> bool:
    """Return whether the status 503 is that of a server that does not serve. A proxy may send it after a write."""
    try:
        page = msgspec.json.decode(body, type=dict[str, object])
    except msgspec.MsgspecError:
        return False
    return page.get("status") == 503 and "path" in page


def _check_address(server: ServerAddress, response: Response) -> None:
    """Raise ``Unreachable`` with a remedy if the response asks for another scheme or address."""
    if not server.is_secure and demands_tls(response.status, response.body):
        raise Unreachable(f"{server}: port {server.http_port} {USES_TLS}")
    if response.status in _REDIRECT_STATUSES and "location" in response.headers:
        place = response.headers["location"].partition("?")[0]
        raise Unreachable(f"{server}: redirects to {place}: use the final address of the server")


def _check_page(server: ServerAddress, request: Request, response: Response) -> None:
    """Raise an error with a remedy for a page of a proxy or a web server: the request has not reached the API."""
    status, body = response.status, response.body
    is_page = body.lstrip().startswith(b"<") and "html" in response.headers.get("content-type", "")
    if status == 404 and (is_page or b'"path":' in body):  # the second is the error page of Spring
        raise NoSuchPath(f"{server} has no {server.path_of(request.path)}: {PATH_REMEDY}")
    if not is_page:
        return
    if status == 200:
        raise Unreachable(f"{server}: answers with a web page: {PATH_REMEDY}")
    if status in (502, 503, 504):
        text = f"{server}: the proxy gets no answer from the server (status {status})"
        raise Unreachable(text) if request.only_reads else OutcomeUnknown(f"{text}; the outcome is unknown")


def parse_response(status: int, body: bytes, on_receipt: OnReceipt | None = None) -> Any:
    """Return the data of a response of any version, or raise its error."""
    try:
        document = msgspec.json.decode(body)
    except msgspec.MsgspecError:
        document = None
    if not _is_envelope(status, document):
        if status == 200 and (document is not None or body.strip() in _PLAIN):
            return document  # 1.x sends the data without an envelope
        raise _build_status_error(status, body, document)
    if document["code"] not in _SUCCESS:
        raise _build_coded_error(status, document)
    if on_receipt and "change" in document:
        on_receipt(document["change"])
    return document.get("data")


def _is_envelope(status: int, document: object) -> bool:
    """Return whether a body has a code of the API. One that only repeats the status of a missing route is none."""
    code = document.get("code") if isinstance(document, dict) else None
    return code is not None and not (status in _NO_ROUTE_STATUSES and code == status)


def _build_status_error(status: int, body: bytes, document: object) -> Exception:
    message = document.get("message") if isinstance(document, dict) else None
    text = str(message or body.decode(errors="replace").strip()[:200] or f"HTTP status {status}")
    if status in (401, 403):
        return AccessDenied(read_message(text, document), status)
    if status in _NO_ROUTE_STATUSES:
        return NoSuchPath(text)
    return ServerRefused(read_message(text, document), status)


def _build_coded_error(status: int, envelope: dict[str, Any]) -> Exception:
    code, data = envelope["code"], envelope.get("data")
    detail = data.get("detail") if isinstance(data, dict) else data  # imports and clones have a report as their data
    plain = detail if isinstance(detail, str) and detail else str(envelope.get("message") or f"code {code}")
    text = read_message(plain, envelope)
    if code in _NOT_FOUND:
        return NotFound(text, code)
    if code in _ACCESS_DENIED:
        return AccessDenied(text, code)
    if code == PartlyWritten.code[0] and status == 504:
        return for_python(OutcomeUnknown(text))
    return ServerRefused(text, code, data)
