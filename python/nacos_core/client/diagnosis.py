"""Checks from the client's side why Nacos clients cannot use a server. They contact only this server."""

import ssl
from collections.abc import Iterable, Mapping
from contextlib import suppress
from copy import replace
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Final, Literal, NamedTuple, TypeAlias

import anyio
import msgspec
from anyio.abc import ByteStream

from nacos_core import limits
from nacos_core.client.connection import Connection
from nacos_core.client.errors import AccessDenied, ClientError, Unreachable
from nacos_core.client.http.connections import HttpClient
from nacos_core.client.http.exchange import Response
from nacos_core.client.http.location import AGENT, has_logins, locate, parse_state, request_state, requires_login
from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.login import Login, SavedLogin
from nacos_core.client.remedies import (
    GETS_PROXY_PROTOCOL,
    PATH_REMEDY,
    TLS_ALERT,
    UNKNOWN_NAME,
    USES_TLS,
    demands_tls,
    explain_greeting,
    explain_tls_error,
    first_reason,
    is_unknown_name,
)
from nacos_core.client.servers import ServerAddress
from nacos_core.client.session import GrpcResponse
from nacos_core.client.tls import Tls
from nacos_core.client.troubles import Trouble
from nacos_core.common.wording import PYTHON, Parameter, Reader, action

Outcome: TypeAlias = Literal["ok", "note", "problem"]

CLOCK_SECONDS_MAX: Final = 30.0
_READINESS_PATH: Final = "/nacos/v1/console/health/readiness"
_TROUBLES_PATH: Final = "/nacos/v3/console/health/troubles"
_STORAGE_PATH: Final = "/nacos/v3/admin/core/storage"
_MIB: Final = 1024 * 1024
_OK: Final = 200
_IGNORES_USERS: Final = "the server has authentication off and ignores users"
_UNREGISTERED: Final = "is unregistered"
"""Part of the message if no client is known at the connection of a request."""
_REGISTRATION_TRIES: Final = 20
_REGISTRATION_PAUSE_SECONDS: Final = 0.05
_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
"""Beginning of an HTTP/2 connection, with empty settings (RFC 9113 section 3.4)."""
_SETTINGS_TYPE: Final = 4


class Finding(msgspec.Struct, frozen=True, kw_only=True):
    """Result of a check. ``text`` of a problem contains the remedy."""

    check: str
    outcome: Outcome
    text: str


class _Troubles(msgspec.Struct):
    data: list[Trouble]


class _Writer(msgspec.Struct):
    name: str
    bytes: int


class _StoredData(msgspec.Struct, rename="camel"):
    limit_bytes: int
    configs_bytes: int
    history_bytes: int
    other_bytes: int
    writers: list[_Writer]


class _Storage(msgspec.Struct):
    data: _StoredData


async def diagnose(
    server: ServerAddress,
    *,
    environment: Mapping[str, str],
    login: Login | None = None,
    tls: Tls | None = None,
    timeout_seconds: float = limits.CLIENT_CONNECT_SECONDS,
    reader: Reader = PYTHON,
) -> list[Finding]:
    """Run all checks whose requirements are met.

    Args:
        environment: variables of this process, which may name a proxy.
        login: one with an ``origin`` is checked only if the server has authentication on.
        tls: needed for an https:// address.
    """
    findings = _check_proxy_variables(server, environment)
    grpc_ports = server.grpc_ports
    try:
        located = await locate(server, tls)
    except Unreachable as error:
        return [*findings, _problem("HTTP", f"{error}: start the server, or name its port")]
    if located.url != server.url:
        findings.append(_note("HTTP", f"the API is at {located}: name that address for other clients"))
    server = located
    http = await _check_http(server, tls, timeout_seconds, reader)
    findings += http.findings
    if http.fails_on_all_ports:
        return findings
    if http.state is not None:
        findings += await _check_nacos(server, http, login, tls, timeout_seconds, reader)
        if obstacle := await _explain_no_grpc(server, http.state, tls, timeout_seconds):
            return [*findings, obstacle]
    return findings + await _check_grpc_ports(server, grpc_ports, tls, timeout_seconds)


async def _check_nacos(
    server: ServerAddress,
    http: _HttpResult,
    login: Login | None,
    tls: Tls | None,
    timeout_seconds: float,
    reader: Reader,
) -> list[Finding]:
    """Check the upgrade, the login and the room of a server that has answered with its state."""
    findings = []
    if http.state and (unfinished := http.state.get("unfinished_upgrade")):
        findings.append(_note("upgrade", str(unfinished)))
    token = None
    if http.is_login_required or not (login and login.origin):
        token = await _check_login(server, login, http, findings, reader)
    return findings + await _describe_room(server, tls, token, timeout_seconds)


async def _explain_no_grpc(
    server: ServerAddress, state: dict[str, object], tls: Tls | None, timeout_seconds: float
) -> Finding | None:
    """Return why this server has no gRPC port to check, if that is so."""
    version = str(state.get("version") or "")
    if version.startswith("1.") and "startup_mode" not in state:  # nacos-core sends that field, unlike Nacos 1
        return _problem("gRPC", f"Nacos {version} has no gRPC: use clients of 1.x, or a newer server")
    if await _is_console_port(server, tls, timeout_seconds):
        return _note("gRPC", "not checked: this is the port of the console, and applications use the main port")
    return None


async def _check_grpc_ports(
    server: ServerAddress, ports: Iterable[int], tls: Tls | None, timeout_seconds: float
) -> list[Finding]:
    """Return the finding of the first port that works, or else the failures of all."""
    failures = []
    for port in ports:
        finding = await _check_grpc(replace(server, grpc_port=port), tls, timeout_seconds)
        if finding.outcome == "ok":
            return [finding]
        failures.append(finding)
    return failures


def _ok(check: str, text: str) -> Finding:
    return Finding(check=check, outcome="ok", text=text)


def _note(check: str, text: str) -> Finding:
    return Finding(check=check, outcome="note", text=text)


def _problem(check: str, text: str) -> Finding:
    return Finding(check=check, outcome="problem", text=text)


def _check_proxy_variables(server: ServerAddress, environment: Mapping[str, str]) -> list[Finding]:
    known = {name.lower(): value for name, value in environment.items()}
    proxy = known.get("https_proxy" if server.is_secure else "http_proxy") or known.get("all_proxy")
    exceptions = [each.strip().lstrip(".") for each in known.get("no_proxy", "").split(",") if each.strip()]
    if not proxy or any(each == "*" or f".{server.host}".endswith(f".{each}") for each in exceptions):
        return []
    text = f"a proxy is set in the environment, and some clients send their HTTP requests to it: add {server.host} to"
    return [_note("proxy", f"{text} NO_PROXY")]


# --- HTTP ------------------------------------------------------------------------------------------------------------


class _HttpResult(NamedTuple):
    findings: list[Finding]
    state: dict[str, object] | None = None
    """None: no Nacos server answers."""
    fails_on_all_ports: bool = False
    """The name is unknown or TLS is missing, so a check of gRPC would only repeat that."""
    is_login_required: bool = False
    has_logins: bool = False


async def _check_http(server: ServerAddress, tls: Tls | None, timeout_seconds: float, reader: Reader) -> _HttpResult:
    """Check the HTTP port, health and clock."""
    port, findings = server.http_port, list[Finding]()
    async with HttpClient(tls, timeout_seconds) as http:
        try:
            sent_at = datetime.now(UTC)
            response = await request_state(http, server)
            received_at = datetime.now(UTC)
            state = parse_state(response)
            if state is None:
                lacks_tls = not server.is_secure and demands_tls(response.status, response.body)
                return _HttpResult([_problem("HTTP", _explain_foreign(server, response))], fails_on_all_ports=lacks_tls)
            version = state.get("version") or "unknown"
            via = response.headers.get("via")
            findings.append(_ok("HTTP", f"port {port} answers, version {version}{f', through {via}' if via else ''}"))
            findings.append(_check_clock(response.headers.get("date"), sent_at, received_at))
            ready = await http.get(server, _READINESS_PATH)
            troubles = await _read_troubles(http, server)
            is_login_required = await requires_login(http, server, state) is True
            checks_passwords = is_login_required or await has_logins(http, server)
        except HttpFailure as error:
            findings.append(_problem("HTTP", _explain_http_error(server, tls, error)))
            is_unknown = not error.was_sent and is_unknown_name(first_reason(error))
            return _HttpResult(findings, fails_on_all_ports=is_unknown)
    if ready.status == 500 and all(ready.text != each.text for each in troubles):
        reason = ready.text.strip().rstrip(".")[:200]
        findings.append(_problem("ready", f"the server does not serve clients yet: {reason}. Wait, or read its log"))
    findings += [_problem("health", each.render(reader)) for each in troubles]
    return _HttpResult(findings, state, is_login_required=is_login_required, has_logins=checks_passwords)


async def _is_console_port(server: ServerAddress, tls: Tls | None, timeout_seconds: float) -> bool:
    with suppress(HttpFailure):
        async with HttpClient(tls, timeout_seconds) as http:
            return "port of the console" in (await http.get(server, "/nacos/v1/ns/operator/metrics")).text
    return False


async def _read_troubles(http: HttpClient, server: ServerAddress) -> list[Trouble]:
    """Return the troubles that the server names. Nacos has none."""
    with suppress(msgspec.MsgspecError):
        response = await http.get(server, _TROUBLES_PATH)
        return msgspec.json.decode(response.body, type=_Troubles).data
    return []


async def _describe_room(
    server: ServerAddress, tls: Tls | None, token: str | None, timeout_seconds: float
) -> list[Finding]:
    """Say what takes the memory for stored data, unless that is nearly empty or the server does not tell this user."""
    try:
        async with HttpClient(tls, timeout_seconds) as http:
            headers = AGENT | ({"accessToken": token} if token else {})
            response = await http.get(server, _STORAGE_PATH, headers=headers)
        stored = msgspec.json.decode(response.body, type=_Storage).data
    except HttpFailure, msgspec.MsgspecError:
        return []
    parts = {"configurations": stored.configs_bytes, "history": stored.history_bytes, "other data": stored.other_bytes}
    if sum(parts.values()) < _MIB:
        return []
    text = ", ".join(f"{name} {size / _MIB:.1f} MiB" for name, size in parts.items())
    text += f", of {stored.limit_bytes / _MIB:.0f} MiB"
    if writers := ", ".join(f"{each.name or 'unknown'} {each.bytes / _MIB:.1f} MiB" for each in stored.writers):
        text += f"; most history: {writers}"
    return [_note("room", text)]


def _explain_foreign(server: ServerAddress, response: Response) -> str:
    port, status = server.http_port, response.status
    if 300 <= status < 400:
        return f"port {port} redirects to {response.headers.get('location', 'nowhere')}: clients need the final address"
    if not server.is_secure and demands_tls(status, response.body):
        return f"port {port} {USES_TLS}"
    if (status, response.body) == (400, b"malformed request line"):  # nacos-core, although the request was valid
        return f"port {port} {GETS_PROXY_PROTOCOL}"
    if status in (502, 503, 504):
        return f"a proxy at port {port} does not reach the server (status {status}): check the proxy's target"
    sender = response.headers.get("server")
    by = f" of {sender}" if sender else ""
    return (
        f"port {port} answers with status {status}{by}, but is no Nacos server: correct address and port; {PATH_REMEDY}"
    )


def _explain_http_error(server: ServerAddress, tls: Tls | None, error: HttpFailure) -> str:
    place, reason = f"port {server.http_port} of {server.host}", first_reason(error)
    if problem := explain_tls_error(reason, tls):
        may_be_proxied = "WRONG_VERSION_NUMBER" in reason or "record layer" in reason
        return f"{place}: {problem}" + ("; or turn off the PROXY protocol in its balancer" if may_be_proxied else "")
    if error.is_timeout and not error.was_sent:
        return f"{place} does not answer: a firewall may drop the connection, so open the port there"
    if not error.was_sent:
        return _explain_no_connection(server, server.http_port, reason)
    if not error.is_timeout and not server.is_secure:
        return f"{place} does not answer in HTTP ({reason}): if it uses TLS, use https://"
    return f"{place}: {reason}: read the log of the server"


def _explain_no_connection(server: ServerAddress, port: int, reason: str) -> str:
    if is_unknown_name(reason):
        return f"the name {server.host} {UNKNOWN_NAME}: correct it, or add it to DNS"
    return f"no connection to port {port} of {server.host} ({reason}): start the server, or open the port"


def _check_clock(date: str | None, sent_at: datetime, received_at: datetime) -> Finding:
    """Compare the clocks. The header has a resolution of a second, and was written while the request was under way."""
    try:
        server_time = parsedate_to_datetime(date or "")
    except ValueError:
        return _note("clock", "the server sends no time, so the clocks were not compared")
    ahead = (sent_at - server_time).total_seconds() - 1
    behind = (server_time - received_at).total_seconds()
    difference = max(ahead, behind, 0.0)
    if difference <= CLOCK_SECONDS_MAX:
        return _ok("clock", "the same time as at the server")
    direction = "ahead of" if ahead > behind else "behind"
    text = f"the clock of this machine is {difference:.0f} s {direction} the server's: synchronize both with NTP"
    return _problem("clock", f"{text}, otherwise certificates and signed requests are refused")


async def _check_login(
    server: ServerAddress, login: Login | None, http: _HttpResult, findings: list[Finding], reader: Reader
) -> str | None:
    """Return the token if the user can log in."""
    if login is None:
        if http.is_login_required:
            user = reader.render(Parameter("username"))
            text = f"clients must log in: give them a user, and give {user} here to check its password"
            findings.append(_note("login", text))
        return None
    user = login.username
    if isinstance(login, SavedLogin):
        password = reader.render(Parameter("password"))
        findings.append(_note("login", f"a context has no password to check: give {password} for that of {user}"))
        return await login.token(server)
    try:
        token = (await login.fetch(server)).access_token
    except AccessDenied:
        remedy = f"an administrator sets a new password with {reader.mention(action('user password', user))}"
        findings.append(_problem("login", f"user name or password of {user} is wrong: {remedy}"))
    except Unreachable as error:
        if http.is_login_required:
            findings.append(_problem("login", f"{error}: read the log of the server"))
        else:
            findings.append(_note("login", _IGNORES_USERS))
    else:
        findings.append(_ok("login", f"{user} can log in") if http.has_logins else _note("login", _IGNORES_USERS))
        return token
    return None


# --- gRPC ------------------------------------------------------------------------------------------------------------


async def _check_grpc(server: ServerAddress, tls: Tls | None, timeout_seconds: float) -> Finding:
    port = server.grpc_port
    try:
        refusal = await _explain_first_bytes(server, tls, timeout_seconds)
        if refusal:
            return _problem("gRPC", f"port {port} {refusal}")
        async with await _open(server, tls, timeout_seconds) as stream:
            return await _check_registration(server, stream, timeout_seconds)
    except TimeoutError:
        text = f"port {port} does not answer: open it in firewalls; clients need it beside port {server.http_port}"
        return _problem("gRPC", text)
    except ssl.SSLError as error:
        problem = explain_tls_error(str(error), tls) or f"no TLS ({error.reason}): both ports must use it, or none"
        return _problem("gRPC", f"port {port}: {problem}")
    except OSError as error:
        text = f"no connection to port {port} ({first_reason(error)}): clients expect gRPC at the HTTP port + 1000"
        return _problem("gRPC", f"{text}, so open it in firewalls and container settings")
    except anyio.BrokenResourceError, anyio.EndOfStream:
        return _problem("gRPC", f"port {port} closes connections: forward it to port 9848 of the server as TCP")


async def _open(server: ServerAddress, tls: Tls | None, timeout_seconds: float) -> ByteStream:
    with anyio.fail_after(timeout_seconds):
        if tls is not None and server.is_secure:
            return await anyio.connect_tcp(
                server.host, server.grpc_port, ssl_context=tls.grpc, tls_standard_compatible=False
            )
        return await anyio.connect_tcp(server.host, server.grpc_port)


async def _explain_first_bytes(server: ServerAddress, tls: Tls | None, timeout_seconds: float) -> str:
    """Return why the port does not speak HTTP/2; empty if it does."""
    async with await _open(server, tls, timeout_seconds) as stream:
        await stream.send(_PREFACE)
        with anyio.fail_after(timeout_seconds):
            first = await stream.receive()
            while len(first) < 9 and not first.startswith(TLS_ALERT):
                first += await stream.receive(9 - len(first))
    if problem := explain_greeting(first):
        return problem
    return "" if first[3] == _SETTINGS_TYPE else "does not speak gRPC: correct the port, or forward TCP"


async def _check_registration(server: ServerAddress, stream: ByteStream, timeout_seconds: float) -> Finding:
    connection = Connection(stream, f"{server.host}:{server.grpc_port}", lambda type, body: None)
    async with anyio.create_task_group() as tasks:
        tasks.start_soon(connection.run)
        try:
            problem = await _explain_refusal(connection, server.grpc_port, timeout_seconds)
        except (ClientError, msgspec.MsgspecError) as error:
            problem = f"port {server.grpc_port} does not answer like Nacos ({error}): forward TCP to the server"
        tasks.cancel_scope.cancel()
    return _problem("gRPC", problem) if problem else _ok("gRPC", f"port {server.grpc_port} accepts clients")


async def _explain_refusal(connection: Connection, port: int, timeout_seconds: float) -> str:
    """Register a connection as clients do, and check that the next requests belong to it. Return "" if they do."""
    with anyio.fail_after(timeout_seconds):
        status = await _ask(connection, "ServerCheckRequest")
    if status.result_code != _OK:
        return f"the server accepts no clients yet: {(status.message or '').rstrip('.')}. Wait, or read its log"
    labels = {"source": "sdk", "module": "naming"}
    connection.open_push_stream({"clientVersion": "nacos-core doctor", "tenant": "", "labels": labels})
    for _ in range(_REGISTRATION_TRIES):
        with anyio.fail_after(timeout_seconds):
            status = await _ask(connection, "HealthCheckRequest")
        if status.result_code == _OK:
            return ""
        if _UNREGISTERED not in (status.message or ""):
            return f"the server refuses clients: {status.message}. Read its log"
        await anyio.sleep(_REGISTRATION_PAUSE_SECONDS)
    return f"port {port} is reached through an HTTP/2 proxy: forward TCP instead"


async def _ask(connection: Connection, type: str) -> GrpcResponse:
    return msgspec.json.decode(await connection.call(type, {"module": "internal"}, {}), type=GrpcResponse)
