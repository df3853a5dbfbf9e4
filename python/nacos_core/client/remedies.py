"""Explains failed connections in terms of the address and the files that the user has given."""

import socket
import ssl
from typing import TYPE_CHECKING, Final

from nacos_core.client.errors import reason_of
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.client.tls import Tls

USES_TLS: Final = "uses TLS: use https://"
GETS_PROXY_PROTOCOL: Final = (
    "gets other bytes before those of the client: turn off the PROXY protocol in the balancer (send-proxy of HAProxy, "
    "proxy_protocol of nginx), because the server does not speak it"
)
UNKNOWN_NAME: Final = "is unknown on this machine"
TLS_ALERT: Final = b"\x15\x03"
"""Beginning of an alert record (RFC 8446 section 5.1)."""
PATH_REMEDY: Final = "if the server has a context path or is behind a proxy, add that path to its address (/: the root)"


def explain(error: BaseException, tls: Tls | None) -> str:
    """Return the reason for a failed connection, with its remedy if one is known."""
    reason = first_reason(error)
    if is_unknown_name(reason):
        return f"the name {UNKNOWN_NAME}"
    remedy = explain_tls_error(reason, tls)
    return f"{remedy} ({reason.partition('] ')[2].partition(' (_ssl')[0] or reason})" if remedy else reason


def first_reason(error: BaseException) -> str:
    """Return the reason of the operating system. Libraries try every address of a name and hide the errors."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, BaseExceptionGroup):
            cause = cause.exceptions[0]
        if isinstance(cause, ssl.SSLError) and not isinstance(cause, ssl.SSLWantReadError):
            return str(cause)
        if isinstance(cause, OSError) and not isinstance(cause, ssl.SSLError) and cause.errno:
            return _describe(cause, cause.errno)
        cause = cause.__cause__ or cause.__context__
    return reason_of(error)


def _describe(error: OSError, number: int) -> str:
    """Return the text for the number of an error. asyncio replaces it with "Connect call failed"."""
    if isinstance(error, socket.gaierror) or number < 0:
        return str(error.strerror)
    return PLATFORM.describe_socket_error(error, number)


def is_unknown_name(reason: str) -> bool:
    """Return whether a reason of ``first_reason`` means that a host name has no address."""
    parts = ("Name or service not known", "nodename nor servname", "resolution", "getaddrinfo failed")
    return any(part in reason for part in parts)


def explain_tls_error(reason: str, tls: Tls | None) -> str:
    """Return the cause of a failed handshake and its remedy, or "" if it is unknown."""
    if tls is None:
        return ""
    if "WRONG_VERSION_NUMBER" in reason or "record layer" in reason:
        return "the port does not use TLS: use http:// instead of https://"
    if "certificate has expired" in reason:
        return "the certificate of the server has expired: renew it, or correct the clock of this machine"
    if "certificate is not yet valid" in reason:
        return "the certificate of the server is not valid yet: correct the clock of this machine"
    if "Hostname mismatch" in reason or "IP address mismatch" in reason:
        return "the certificate of the server is for other names: use one of them, or issue another certificate"
    if "certificate verify failed" in reason:
        if tls.ca_file is not None:
            return f"{tls.ca_file} has no authority that confirms the server's certificate: use the file of its issuer"
        return f"the authority of the server's certificate is not trusted: name its file with {tls.ca_option}"
    if "CERTIFICATE_REQUIRED" in reason or "certificate required" in reason:
        if tls.cert_file is not None:
            return f"the server cannot use the client certificate {tls.cert_file}: its log has the reason"
        return f"the server asks for a client certificate: name one with {tls.cert_option}"
    if "ALERT_CERTIFICATE_EXPIRED" in reason:
        return "the client certificate has expired: issue a new one"
    if any(f"ALERT_{name}" in reason for name in ("UNKNOWN_CA", "DECRYPT_ERROR", "BAD_CERTIFICATE")):
        return "the server does not trust the client certificate: use one of an authority in its --tls-client-ca"
    if any(f"ALERT_{name}" in reason for name in ("CERTIFICATE_UNKNOWN", "UNSUPPORTED_CERTIFICATE")):
        return "the server cannot use the client certificate: its log has the reason"
    return ""


def demands_tls(status: int, body: bytes) -> bool:
    """Return whether this is how a TLS port answers plain HTTP. This server, nginx, Tomcat and Go all say so."""
    return status == 400 and any(
        part in body for part in (b"encrypted connections (https)", b"HTTPS port", b"requires TLS", b"an HTTPS server")
    )


def explain_greeting(first: bytes) -> str:
    """Return why the first bytes from a gRPC port are not those of HTTP/2, to follow "port N"; empty if unknown."""
    if first.startswith(TLS_ALERT) or (first.startswith((b"HTTP/1", b"<")) and demands_tls(400, first)):
        return USES_TLS
    if first.startswith(b"HTTP/1") and b"This port speaks gRPC" in first:  # nacos-core, to any other beginning
        return GETS_PROXY_PROTOCOL
    if first.startswith((b"HTTP/1", b"<")):
        return "is reached through a proxy that speaks only HTTP/1: forward TCP instead"
    return ""
