"""Headers, codes and JSON bodies of HTTP responses, byte for byte as Nacos sends them."""

from collections.abc import Sequence
from http import HTTPStatus
from typing import Final, NamedTuple

import msgspec

from nacos_core.errors import QuotaLevel
from nacos_core.system import clock

type Headers = tuple[tuple[str, str], ...]
type Code = tuple[int, str]
"""Error code of the v2 and v3 APIs, with its message."""

# Texts may repeat parts of the request, so a browser must not take them for a page.
_NO_SNIFF: Final[Headers] = (("X-Content-Type-Options", "nosniff"),)
_NO_STORE: Final[Headers] = (
    ("Cache-Control", "no-cache, no-store, max-age=0, must-revalidate"),
    ("Pragma", "no-cache"),
    ("Expires", "0"),
)
BASE: Final[Headers] = (*_NO_STORE, *_NO_SNIFF)
"""All headers but the content type."""
JSON: Final[Headers] = (*BASE, ("Content-Type", "application/json"))
JSON_UTF8: Final[Headers] = (*BASE, ("Content-Type", "application/json;charset=UTF-8"))
"""Label of every response under /nacos/v1/cs, plain texts included."""
TEXT: Final[Headers] = (*BASE, ("Content-Type", "text/plain;charset=UTF-8"))
NO_CACHE: Final[Headers] = (
    ("Pragma", "no-cache"),
    ("Expires", "Thu, 01 Jan 1970 00:00:00 GMT"),
    ("Cache-Control", "no-cache,no-store"),
    *_NO_SNIFF,
)
"""Headers of configuration contents and of the parameter filter."""
FILTERED: Final[Headers] = (*NO_CACHE, ("Content-Type", "application/json;charset=UTF-8"))
"""The parameter filter of Nacos refuses a name of a configuration."""
FILTERED_TEXT: Final[Headers] = (*NO_CACHE, ("Content-Type", "text/plain;charset=UTF-8"))
"""The parameter filter of Nacos refuses a name of a service."""

_CONFIG_PATHS: Final = "/nacos/v1/cs/"

# Codes of the v2 and v3 results (protocol/http.md section 8).
CONFIG_EXISTS: Final = (410, "config already exist")
OVER_QUOTA: Final = {
    QuotaLevel.CLUSTER: (5031, "cluster is over its quota"),
    QuotaLevel.GROUP: (5032, "group is over its quota"),
    QuotaLevel.NAMESPACE: (5033, "namespace is over its quota"),
    QuotaLevel.SIZE: (5034, "content is over its limit"),
}
PARAMETER_MISSING: Final = (10000, "parameter missing")
ACCESS_DENIED: Final = (10001, "access denied")
VALIDATION: Final = (20002, "parameter validate error")
NOT_FOUND: Final = (20004, "resource not found")
CONFLICT: Final = (20005, "resource conflict")
GRAY_COUNT: Final = (20010, "too many gray releases")
SERVER_ERROR: Final = (30000, "server error")
DEPRECATED: Final = 40000
NOT_OFFERED: Final = (40001, "API is disabled")
METADATA_ILLEGAL: Final = (100002, "Imported metadata is invalid")
PARSING_FAILED: Final = (100004, "Parsing data failed")
DATA_EMPTY: Final = (100005, "Imported file data is empty")
NOTHING_CHOSEN: Final = (100006, "No configuration selected")

to_json = msgspec.json.Encoder().encode


class Reply(NamedTuple):
    """A complete response. Handlers return one where the style of their API version does not fit."""

    status: int
    headers: Headers
    body: bytes


class ErrorPage(msgspec.Struct):
    """Error of the web framework of Nacos, sent before any handler runs."""

    timestamp: str
    status: int
    error: str
    message: str
    path: str


class Result(msgspec.Struct):
    """Every JSON response of the v2 and v3 APIs."""

    code: int
    message: str
    data: object


class RestResult[T](msgspec.Struct):
    """Response of the v1 APIs for consoles and operators. Writers of v2 and v3 take only its data."""

    code: int
    message: str | None
    data: T


class Page(msgspec.Struct, rename="camel"):
    """One page of a list."""

    total_count: int
    page_number: int
    pages_available: int
    page_items: object


def rest_result[T](data: T, message: str | None = None) -> RestResult[T]:
    """Return the successful result."""
    return RestResult(200, message, data)


def page(items: object, total_count: int, number: int, size: int) -> Page:
    """Return a page that a search has cut out of ``total_count`` items."""
    return Page(total_count, number, -(-total_count // max(size, 1)), items)


def cut_page(items: Sequence[object], number: int, size: int) -> Page:
    """Cut a page out of the whole list. The first page has number 1."""
    size, number = max(size, 1), max(number, 1)
    return page(items[(number - 1) * size : number * size], len(items), number, size)


def success(data: object) -> bytes:
    """Return the body of a successful v2 or v3 response."""
    return to_json(Result(0, "success", data))


def failure(code: Code, data: object = None) -> bytes:
    """Return the body of a failed v2 or v3 request."""
    return to_json(Result(*code, data))


def error_page(status: int, message: str, path: str, now_ms: int, headers: Headers | None = None) -> Reply:
    """Return an error page. Its content type depends on the path unless ``headers`` are given."""
    body = to_json(ErrorPage(clock.timestamp(now_ms), status, HTTPStatus(status).phrase, message, path))
    return Reply(status, headers or (JSON_UTF8 if path.startswith(_CONFIG_PATHS) else JSON), body)
