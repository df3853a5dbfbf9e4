"""TLS settings for servers with https:// URLs."""

import os
import ssl
from collections.abc import Iterable
from pathlib import Path

import msgspec

from nacos_core.client.servers import ServerAddress
from nacos_core.common.text_files import NotText, decode_pem
from nacos_core.errors import SettingsError
from nacos_core.system.authorities import trusting


class Tls(msgspec.Struct, frozen=True):
    """One TLS context per protocol, because only gRPC uses HTTP/2, which ALPN selects (RFC 9113 section 3.2)."""

    http: ssl.SSLContext
    grpc: ssl.SSLContext
    ca_file: str | None = None
    cert_file: str | None = None
    ca_option: str = "--ca-file"
    """Name of the option or argument for ``ca_file``, for messages."""
    cert_option: str = "--cert-file"


def http_context(tls: Tls | None) -> ssl.SSLContext:
    """Return the TLS context for HTTP clients.

    If no server uses ``https://``, the context has no trusted certificates: loading them takes a tenth of a second.
    """
    return ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if tls is None else tls.http


def tls_for(
    servers: Iterable[ServerAddress],
    ca_file: str | os.PathLike[str] | None,
    cert_file: str | os.PathLike[str] | None = None,
    key_file: str | os.PathLike[str] | None = None,
    *,
    option_names: tuple[str, str] = ("--ca-file", "--cert-file"),
    is_pinned: bool = False,
) -> Tls | None:
    """Return the TLS settings; None if no server uses TLS.

    Args:
        ca_file: PEM file with trusted certificates. None: those of the system.
        cert_file, key_file: PEM files with the certificate of this client and its key, for servers that ask for one.
            The key may be in the same file.
        option_names: how the user gives ``ca_file`` and ``cert_file``, for messages.
        is_pinned: ``ca_file`` begins with the certificate of the server. Only that one is accepted, under any name.

    Raises:
        SettingsError: a file cannot be used, or no server uses TLS.
    """
    if not any(server.is_secure for server in servers):
        given = next((file for file in (ca_file, cert_file, key_file) if file is not None), None)
        if given is not None:
            raise SettingsError(f"the certificates in {os.fspath(given)} are not used: no server has an https:// URL")
        return None
    if cert_file is None and key_file is not None:
        raise SettingsError(f"the key {os.fspath(key_file)} needs its certificate")
    try:
        http, grpc = (_pin(ca_file) if is_pinned and ca_file else trusting(ca_file) for _ in range(2))
    except (ssl.SSLError, NotText) as error:
        raise SettingsError(f"{os.fspath(ca_file or '')} contains no certificates: {error}") from None
    except OSError as error:
        raise SettingsError(f"cannot read {os.fspath(ca_file or '')}: {error.strerror}") from None
    if cert_file is not None:
        for context in (http, grpc):
            _load_own(context, os.fspath(cert_file), None if key_file is None else os.fspath(key_file))
    grpc.set_alpn_protocols(["h2"])
    ca_name, cert_name = (None if file is None else os.fspath(file) for file in (ca_file, cert_file))
    ca_option, cert_option = option_names
    return Tls(http, grpc, ca_file=ca_name, cert_file=cert_name, ca_option=ca_option, cert_option=cert_option)


def _pin(certificate_file: str | os.PathLike[str]) -> ssl.SSLContext:
    text, end, _ = decode_pem(Path(certificate_file).read_bytes()).partition(ssl.PEM_FOOTER)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=f"{text}{end}\n")
    context.check_hostname = False
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context


def _load_own(context: ssl.SSLContext, cert_file: str, key_file: str | None) -> None:
    try:
        # Without a password, an encrypted key would make OpenSSL ask for it in the terminal.
        context.load_cert_chain(cert_file, key_file, password="")
    except ssl.SSLError as error:
        need = "both must be PEM files in UTF-8 that belong together, and the key must have no password"
        raise SettingsError(f"cannot use the certificate {cert_file} with its key: {error}; {need}") from None
    except OSError as error:
        raise SettingsError(f"cannot read {cert_file} or its key: {error.strerror}") from None
