"""How a request asks for its forecast, and how it is bound to one (docs/reference/writes.md).

A forecast is the request itself below another path, so a member of an earlier release cannot take it for a write. It
passes the handler of the real write, and is a dry run there (``Writes.dry_run``).
"""

from typing import Final

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import SEEN_HEADER
from nacos_core.errors import Coded, NacosCoreError
from nacos_core.results.meetings import Forecast
from nacos_core.server.responses import CONFLICT

FORECAST_PATH: Final = "/nacos/v3/console/forecast/"
"""It takes the place of `/nacos/v3/` in the path of a write."""
NO_WRITE: Final = Forecast(is_unchanged=True, seen="none")
"""The forecast of a request whose handler answers without a write."""
CHANGED_SINCE: Final = "nothing was written, because something has changed since the forecast"


class Outdated(NacosCoreError, Coded):
    """Something has changed since the sender of a write has seen it. Nothing was written."""

    status = 409
    code = CONFLICT

    def __init__(self, text: str, reason: str = "outdated") -> None:
        super().__init__(refusal(reason, text))


def is_forecast(request: HttpRequest | GrpcRequest | None) -> bool:
    """Return whether a request only asks what it would do."""
    return isinstance(request, HttpRequest) and request.path.startswith(FORECAST_PATH)


def read_seen(request: HttpRequest | GrpcRequest | None) -> str:
    """Return the `seen` of the forecast to which a write is bound; empty if there is none."""
    return request.headers.get(SEEN_HEADER, "") if isinstance(request, HttpRequest) else ""
