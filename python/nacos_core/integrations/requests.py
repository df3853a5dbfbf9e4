"""Calls by service name with requests (docs/python.md)."""

from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import urlsplit

import requests
from requests.adapters import DEFAULT_POOLSIZE, HTTPAdapter
from urllib3.exceptions import ConnectTimeoutError

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Balancer, Call, Failure


class NoInstance(balancing.NoInstance, requests.ConnectionError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class _ForInstance(requests.PreparedRequest):
    """A copy of a request for the chosen instance. The Host header remains that of the service."""

    def __init__(self, request: requests.PreparedRequest, call: Call) -> None:
        vars(self).update(vars(request.copy()))
        url, (host, port) = urlsplit(request.url or ""), call.address
        self.service_host = url.hostname or ""
        self.url = url._replace(netloc=f"[{host}]:{port}" if ":" in host else f"{host}:{port}").geturl()
        self.headers.setdefault("Host", self.service_host)
        self.headers.pop("Proxy-Authorization", None)  # requests adds it after a redirect


class ServiceAdapter(HTTPAdapter):
    """An adapter for requests that sends ``http://SERVICE/path`` to an instance.

    Args:
        group, services, prefer_cluster, attempts: as for ``ServiceTransport``.
        pool_maxsize: maximum number of idle connections to each instance.
    """

    def __init__(
        self,
        client: BlockingClient,
        *,
        group: str = DEFAULT_GROUP,
        services: Iterable[str] | Mapping[str, str] = (),
        prefer_cluster: str | None = None,
        attempts: int = 3,
        pool_maxsize: int = DEFAULT_POOLSIZE,
    ) -> None:
        self._balancer = Balancer(
            client, group, services, prefer_cluster=prefer_cluster, attempts=attempts, error_type=NoInstance
        )
        super().__init__(pool_connections=100, pool_maxsize=pool_maxsize)  # a pool for each instance

    def session(self) -> requests.Session:
        """Return a new session that uses this adapter for ``http://`` and ``https://``."""
        session = requests.Session()
        session.mount("http://", self)
        session.mount("https://", self)
        return session

    def send(
        self,
        request: requests.PreparedRequest,
        stream: bool = False,
        timeout: Any = None,
        verify: Any = True,
        cert: Any = None,
        proxies: Any = None,
    ) -> requests.Response:
        """Send a request of a session."""
        self._balancer.notice_fork(self.close)
        url = urlsplit(request.url or "")
        port = None if url.port == {"http": 80, "https": 443}.get(url.scheme) else url.port
        can_resend = isinstance(request.body, bytes | str | None)
        call = self._balancer.start_call(url.hostname or "", port, request.method or "", can_resend=can_resend)
        if call is None:
            return super().send(request, stream, timeout, verify, cert, proxies)
        call.find()
        while True:
            try:
                response = super().send(_ForInstance(request, call), stream, timeout, verify, cert, proxies={})
            except (requests.ConnectionError, requests.Timeout) as error:
                if not call.retry_after(_classify(error)):
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    response.request, response.url = request, request.url or ""  # for redirects and cookies
                    return response
                response.close()

    def build_connection_pool_key_attributes(
        self, request: requests.PreparedRequest, verify: Any, cert: Any = None
    ) -> Any:
        """Check the certificate of an instance against the name of its service."""
        host, options = super().build_connection_pool_key_attributes(request, verify, cert)
        if isinstance(request, _ForInstance) and host["scheme"] == "https":
            return host, {**options, "server_hostname": request.service_host}
        return host, options


def _classify(error: requests.RequestException) -> Failure:
    if isinstance(getattr(error.args[0], "reason", None), ConnectTimeoutError):  # a refused connection is one, too
        return Failure.NOT_SENT
    return Failure.SLOW if isinstance(error, requests.Timeout) else Failure.BROKEN
