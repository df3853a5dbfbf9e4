"""Calls by service name: TLS, the names in certificates and in the Host header, and the types of errors."""

import datetime
import ipaddress
import os
import ssl
import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import httpx
import httpx2
import pytest
import requests
from anyio.from_thread import start_blocking_portal
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

import nacos_core
from nacos_core.integrations.balancing import NoInstance
from nacos_core.integrations.gunicorn import register
from nacos_core.integrations.httpx import ServiceTransport
from nacos_core.integrations.requests import ServiceAdapter
from support.patience import PATIENCE_S

IP = "127.0.0.1"
SECURE = {"secure": "true"}
TOKEN = "Bearer secret"
CONNECTION_ERRORS = (httpx.TransportError, httpx2.TransportError, requests.ConnectionError)


def write_certificate(file: Path, name: str) -> None:
    """Write a self-signed certificate and its key."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.datetime.now(datetime.UTC)
    subject, day = x509.Name.from_rfc4514_string(f"O={file.stem}"), datetime.timedelta(days=1)
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), 1, now - day, now + day)
    entry = x509.IPAddress(ipaddress.ip_address(name)) if name == IP else x509.DNSName(name)
    certificate = builder.add_extension(x509.SubjectAlternativeName([entry]), False).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    file.write_bytes(certificate.public_bytes(pem) + private)


class Handler(BaseHTTPRequestHandler):
    """Keeps connections open. Like Tomcat, it builds redirects from the Host header."""

    protocol_version = "HTTP/1.1"
    server: Provider

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.seen.append((self.headers["Host"], self.headers["Authorization"]))
        self.send_response(307 if self.path == "/old" else 200)
        self.send_header("Location", f"{'https' if self.server.context else 'http'}://{self.headers['Host']}/new?a=1")
        self.send_header("Content-Length", "9" if self.path == "/garbled" else "0")
        self.end_headers()
        if self.path == "/garbled":
            os.write(self.connection.fileno(), b"this bypasses TLS")

    def log_message(self, *arguments: object) -> None:
        pass


class Provider(ThreadingHTTPServer):
    def __init__(self, context: ssl.SSLContext | None) -> None:
        super().__init__((IP, 0), Handler)
        self.context, self.seen, self.connections_count = context, [], 0
        self.authority = f"{IP}:{self.server_port}"

    def finish_request(self, request: Any, client_address: Any) -> None:
        self.connections_count += 1
        with suppress(OSError), self.context.wrap_socket(request, server_side=True) if self.context else request as own:
            super().finish_request(own, client_address)


class Site:
    """Providers, and one HTTP client with its pool. It trusts the certificates of the providers."""

    def __init__(self, library: str, client: nacos_core.BlockingClient, folder: Path, stack: ExitStack) -> None:
        self.client, self._folder, self._stack = client, folder, stack
        self._trusted, self._context = folder / "trusted.pem", ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        module, library = httpx2 if library.endswith("2") else httpx, library.removesuffix("2")
        if library == "requests":
            session = stack.enter_context(ServiceAdapter(client, prefer_cluster="near").session())
            self._post = lambda url, **options: session.post(url, verify=str(self._trusted), **options)
        elif library == "httpx":
            http = module.Client(transport=self._wrap(module.HTTPTransport), follow_redirects=True)
            self._post = stack.enter_context(http).post
        else:
            portal = stack.enter_context(start_blocking_portal(library))
            http = module.AsyncClient(transport=self._wrap(module.AsyncHTTPTransport), follow_redirects=True)
            stack.callback(portal.call, http.aclose)
            self._post = lambda url, **options: portal.call(lambda: http.post(url, **options))

    def _wrap(self, kind: Any) -> ServiceTransport:
        return ServiceTransport(self.client, prefer_cluster="near", transport=kind(verify=self._context))

    def add(self, service: str, certified: str | None, *, is_trusted: bool = True, **fields: Any) -> Provider:
        """Start an instance whose certificate has the name ``certified``. None: it has no TLS."""
        file = self._folder / f"{len(list(self._folder.glob('*.pem')))}.pem"
        write_certificate(file, certified or "unused")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(file)
        if is_trusted:
            self._context.load_verify_locations(file)
            with self._trusted.open("ab") as trusted:
                trusted.write(file.read_bytes())
        provider = self._stack.enter_context(Provider(context if certified else None))
        threading.Thread(target=provider.serve_forever, args=(0.01,)).start()
        self._stack.callback(provider.shutdown)
        self.client.naming.register(service, IP, provider.server_port, **fields)
        return provider

    def post(self, url: str, **headers: str) -> Any:
        return self._post(url, headers={"Authorization": TOKEN, **headers}, timeout=PATIENCE_S)


@pytest.fixture(params=["httpx", "asyncio", "trio", "requests", "httpx2", "asyncio2", "trio2"])
def site(request: pytest.FixtureRequest, nacos_client: nacos_core.BlockingClient, tmp_path: Path) -> Iterator[Site]:
    with ExitStack() as stack:
        yield Site(request.param, nacos_client, tmp_path, stack)


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    ("service", "certified", "handshakes_count"),
    [("bank", "bank", 1), ("bank", IP, 2), ("my_bank", IP, 1), ("my_bank", "my_bank", 2)],
)
def test_secure_instance_gets_tls(site: Site, service: str, certified: str, handshakes_count: int) -> None:
    provider = site.add(service, certified, metadata={"secure": "TRUE"})
    assert [str(site.post(f"http://{service}/").url) for _ in range(3)] == [f"http://{service}/"] * 3
    assert provider.seen == [("bank" if certified == "bank" else provider.authority, TOKEN)] * 3
    assert provider.connections_count == handshakes_count


def test_secure_instance_never_gets_plain_text(site: Site) -> None:
    providers = {
        "plain": site.add("plain", None, metadata=SECURE),
        "other": site.add("other", "stock", metadata=SECURE),
        "unknown": site.add("unknown", "unknown", is_trusted=False, metadata=SECURE),
    }
    for service, provider in providers.items():
        with pytest.raises(CONNECTION_ERRORS, match=f"marked secure.*certificate for {service} or {IP}"):
            site.post(f"http://{service}/")
        assert provider.seen == []


def test_each_instance_has_its_own_scheme(site: Site) -> None:
    refused = site.add("bank", "stock", metadata=SECURE, cluster="near")
    plain = site.add("bank", None, metadata={"secure": "false"})
    assert site.post("http://bank/").status_code == 200
    assert (refused.seen, plain.seen) == ([], [("bank", TOKEN)])


def test_https_demands_the_name_of_the_service(site: Site) -> None:
    provider = site.add("bank", IP, metadata=SECURE)
    assert site.post("http://bank/").status_code == 200
    with pytest.raises(CONNECTION_ERRORS, match=r"(?i)hostname"):
        site.post("https://bank/")
    assert len(provider.seen) == 1


@pytest.mark.thorough
@pytest.mark.parametrize("scheme", ["http", "https"])
def test_connection_serves_only_the_checked_name(site: Site, scheme: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "*")
    provider = site.add("orders", "orders", metadata=SECURE)
    site.client.naming.register("payments", IP, provider.server_port, metadata=SECURE)
    for url in (f"{scheme}://payments/", f"https://{provider.authority}/"):
        assert site.post(f"{scheme}://orders/").status_code == 200
        with pytest.raises(CONNECTION_ERRORS, match="mismatch"):
            site.post(url)
    assert provider.seen == [("orders", TOKEN)] * 2


@pytest.mark.parametrize("service", ["order_service", "orders-", "8080"])
@pytest.mark.thorough
def test_name_that_servers_refuse_is_not_sent_as_host(site: Site, service: str) -> None:
    provider = site.add(service, None)
    site.post(f"http://{service}/")
    site.post(f"http://{service}/", Host="own")
    assert provider.seen == [(provider.authority, TOKEN), ("own", TOKEN)]


@pytest.mark.thorough
@pytest.mark.parametrize(("service", "certified"), [("my_bank", None), ("bank", IP), ("bank", "bank")])
def test_redirect_of_an_instance_stays_at_its_service(site: Site, service: str, certified: str | None) -> None:
    provider = site.add(service, certified, metadata=SECURE if certified else {})
    assert str(site.post(f"http://{service}/old").url).endswith(f"://{service}/new?a=1")
    assert [token for _, token in provider.seen] == [TOKEN] * 2


@pytest.mark.thorough
@pytest.mark.parametrize(("ip", "port"), [("a..b", 80), ("a" * 64, 80), ("a:b", 80), (IP, 0)])
def test_invalid_address_is_a_failed_connection(site: Site, ip: str, port: int) -> None:
    site.client.naming.register("bank", ip, port, cluster="near")
    site.client.naming.register("stock", ip, port)
    site.add("bank", None)
    assert site.post("http://bank/").status_code == 200
    with pytest.raises(CONNECTION_ERRORS, match="invalid address"):
        site.post("http://stock/")


def test_missing_client_certificate_is_an_error_of_the_library(site: Site) -> None:
    site.add("bank", "bank", metadata=SECURE).context.verify_mode = ssl.CERT_REQUIRED
    with pytest.raises(CONNECTION_ERRORS):
        site.post("http://bank/")


def test_broken_tls_in_the_body_is_an_error_of_the_library(site: Site) -> None:
    site.add("bank", "bank", metadata=SECURE)
    with pytest.raises(CONNECTION_ERRORS, match="SSL"):
        site.post("http://bank/garbled")


def test_untranslated_tls_error_has_both_types(nacos_client: nacos_core.BlockingClient) -> None:
    def fail(request: httpx.Request) -> httpx.Response:
        raise ssl.SSLError(1, "certificate required")

    nacos_client.naming.register("bank", IP, 1)
    http = httpx.Client(transport=ServiceTransport(nacos_client, transport=httpx.MockTransport(fail)))
    with pytest.raises(httpx.ReadError, match=r"^certificate required$") as caught:
        http.get("http://bank/")
    assert isinstance(caught.value, ssl.SSLError)


def test_closed_client_is_an_error_of_the_library(site: Site) -> None:
    site.client.close()
    with pytest.raises(CONNECTION_ERRORS, match="closed") as caught:
        site.post("http://bank/")
    assert isinstance(caught.value, NoInstance)
    assert caught.value.request.url == "http://bank/"


def test_secure_must_be_a_boolean() -> None:
    with pytest.raises(nacos_core.SettingsError, match="secure must be True or False"):
        register("bank", secure="false")
