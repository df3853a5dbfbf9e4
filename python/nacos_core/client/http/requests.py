"""A request over HTTP, and its failure."""

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

_POSTED_READS: Final = (
    "/nacos/v3/admin/change/forecast",
    "/nacos/v3/admin/cs/apply/drift",
    "/nacos/v3/admin/cs/config/list",
    "/nacos/v3/admin/cs/value/preview",
    "/nacos/v3/admin/cs/value/reveal",
    "/nacos/v3/admin/ns/instance/check",
)


class Request(NamedTuple):
    """A request for any server. Its path is written as ``/nacos/...``."""

    method: str
    path: str
    query: Mapping[str, str] = {}
    form: Mapping[str, str] = {}
    headers: Mapping[str, str] = {}
    body: bytes = b""
    """Only without a form."""
    progress: Callable[[int, int], object] | None = None
    """Gets the sent bytes of the body, and its size."""
    silence_seconds: float | None = None
    """How long the server may be silent. None: as long as the client allows."""
    is_retry: bool = False
    """It has a request id, and the cluster has said that it applies it only once."""

    @property
    def only_reads(self) -> bool:
        """Whether it changes nothing, so that it may be repeated."""
        return self.method == "GET" or self.path in _POSTED_READS


class HttpFailure(Exception):
    """A request has no complete response. The error of the system or of TLS is its cause."""

    def __init__(self, text: str, *, was_sent: bool = True, is_timeout: bool = False) -> None:
        super().__init__(text)
        self.was_sent = was_sent
        """The server may have received the request."""
        self.is_timeout = is_timeout
