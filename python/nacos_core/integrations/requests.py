"""Calls by service name with requests (docs/reference/python.md)."""

import ssl
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import urlsplit

import requests
from requests.adapters import DEFAULT_POOLSIZE, HTTPAdapter
from urllib3.exceptions import ConnectTimeoutError, SSLError
from urllib3.util.ssl_match_hostname import CertificateError

from nacos_core.client.blocking import BlockingClient
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError
from nacos_core.integrations import balancing
from nacos_core.integrations.balancing import Failure
from nacos_core.integrations.http_calls import HttpBalancer, HttpCall
from nacos_core.integrations.targets import DEFAULT_PORTS


class NoInstance(balancing.NoInstance, requests.ConnectionError):
    """A service has no usable instance, or its instances are not known. Nothing was sent."""


class InvalidCall(SettingsError, requests.RequestException):
    """The host may be a service or a web site, or the client does not fit the call. Nothing was sent."""


class _ForInstance(requests.PreparedRequest):
    """A copy of a request for the chosen instance."""

    def __init__(self, request: requests.PreparedRequest, call: HttpCall) -> None:
        self.target = target = call.target
        if not target.is_valid:
            raise call.refuse_address()
        vars(self).update(vars(request.copy()))
        self.url = urlsplit(request.url or "")._replace(scheme=target.scheme, netloc=target.authority).geturl()
        self.headers.setdefault("Host", target.authority if target.is_addressed else target.name)
        self.headers.pop("Proxy-Authorization", None)  # requests adds it after a redirect


class ServiceAdapter(HTTPAdapter):
    """An adapter for requests that sends ``http://SERVICE/path`` to an instance.

    Args:
        group, services, prefer_cluster, metadata, attempts: as for ``ServiceTransport``.
        pool_maxsize: maximum number of idle connections to each instance.
    """

    def __init__(
        self,
        client: BlockingClient,
        *,
        group: str = DEFAULT_GROUP,
        services: Iterable[str] | Mapping[str, str] = (),
        prefer_cluster: str | None = None,
        metadata: Mapping[str, str] | None = None,
        attempts: int = 3,
        pool_maxsize: int = DEFAULT_POOLSIZE,
    ) -> None:
        self._balancer = HttpBalancer(
            client,
            NoInstance,
            group=group,
            services=services,
            prefer_cluster=prefer_cluster,
            metadata=metadata,
            attempts=attempts,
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
        self._balancer._notice_fork(self.close)
        try:
            call = self._start_call(request)
        except SettingsError as error:
            raise InvalidCall(str(error), request=request) from None
        except NoInstance as error:
            error.request = request
            raise
        if call is None:
            return super().send(request, stream, timeout, verify, cert, proxies)
        while True:
            try:
                limited = _limit_connect(timeout, call)
                response = super().send(_ForInstance(request, call), stream, limited, verify, cert, proxies={})
            except (requests.ConnectionError, requests.Timeout) as error:
                if not _retry_after(error, call):
                    call.explain(error)
                    raise
            else:
                if not call.retry_after_status(response.status_code):
                    response.request, response.url = request, request.url or ""  # for redirects and cookies
                    if response.is_redirect:
                        response.headers["Location"] = call.restore_location(response.headers["Location"])
                    return response
                response.close()

    def build_connection_pool_key_attributes(
        self, request: requests.PreparedRequest, verify: Any, cert: Any = None
    ) -> Any:
        """Check the certificate of an instance against the name of the call. Each name has its own pool."""
        host, options = super().build_connection_pool_key_attributes(request, verify, cert)
        if isinstance(request, _ForInstance) and host["scheme"] == "https":
            return host, {**options, "server_hostname": request.target.name}
        return host, options

    def _start_call(self, request: requests.PreparedRequest) -> HttpCall | None:
        url = urlsplit(request.url or "")
        port = None if url.port == DEFAULT_PORTS.get(url.scheme) else url.port
        can_resend = isinstance(request.body, bytes | str | None)
        host, method = url.hostname or "", request.method or ""
        if call := self._balancer.start_call(url.scheme, host, port, method, url.path, can_resend=can_resend):
            call.find()
        return call


def _limit_connect(timeout: Any, call: HttpCall) -> Any:
    match timeout:
        case None | int() | float():
            return call.limit_connect(timeout), timeout
        case (None | int() | float() as connect, read):
            return call.limit_connect(connect), read
        case _:
            return timeout  # an object of urllib3, or invalid


def _retry_after(error: requests.RequestException, call: HttpCall) -> bool:
    reason = getattr(error.args[0], "reason", None)
    if isinstance(reason, SSLError) and isinstance(reason.args[0], ssl.SSLCertVerificationError | CertificateError):
        return call.retry_after_certificate()
    if isinstance(error, NoInstance) or isinstance(reason, ConnectTimeoutError):  # a refused connection is one, too
        return call.retry_after(Failure.NOT_SENT)
    return call.retry_after(Failure.SLOW if isinstance(error, requests.Timeout) else Failure.BROKEN)
