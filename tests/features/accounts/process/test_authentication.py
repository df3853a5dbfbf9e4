"""With authentication on, requests without a valid identity reach only health checks and login.

The tests cover known weaknesses of Nacos-compatible servers; each test fails on the vulnerable behaviour.
"""

import base64
import hmac
import http.client
import json
import re
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from nacos_core._core import Log
from nacos_core.consensus.raft import entries
from nacos_core.features.accounts.attempts import (
    LOGIN_FAILURES_MAX,
    LOGIN_TURNS_COUNT_MAX,
)
from nacos_core.features.accounts.commands import SetAdministrator
from nacos_core.node.features import decode_command
from nacos_core.replication.versions import unwrap_entry
from support.accounts import SCRYPT_WITHIN_S, Accounts
from support.cluster_process import wait_for_log
from support.data_files import read_files
from support.fork_server import FULL_COST
from support.node_process import NodeProcess, StartNode
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, HttpAnswer, ask_http, call_http

PASSWORD = "correct horse battery staple"
LOGINS = ["/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"]
OPEN = [
    "/nacos/v1/console/health/liveness",
    "/nacos/v1/console/health/readiness",
    "/nacos/v3/admin/core/state/liveness",
    "/nacos/v3/admin/core/state/readiness",
    "/nacos/v3/console/health/liveness",
    "/nacos/v3/console/health/readiness",
    "/nacos/actuator/health",
    "/nacos/v1/cs/health",
    "/nacos/v3/admin/core/ops/readiness",
    "/nacos/serverlist",
]
INSTANCE = {"serviceName": "guarded", "ip": "10.4.0.1", "port": "80"}
CONFIG = {"dataId": "guarded", "group": phrases.GROUP}
V3_CONFIG_KEY = {"dataId": "guarded", "groupName": phrases.GROUP}
GUARDED: list[tuple[str, str, dict[str, str]]] = [
    ("GET", "/nacos/actuator/prometheus", {}),
    ("GET", "/nacos/prometheus/namespaceId/public/service/guarded", {}),
    ("GET", "/nacos/v3/admin/ns/client/list", {}),
    ("GET", "/nacos/v3/admin/ns/service/subscribers", {"serviceName": "guarded"}),
    ("GET", "/nacos/v3/admin/cs/listener", {"ip": "127.0.0.1"}),
    ("PUT", "/nacos/v3/admin/ns/ops/switches", {"entry": "pushEnabled", "value": "true"}),
    ("POST", "/nacos/v2/ns/instance", INSTANCE),
    ("POST", phrases.V1_INSTANCE, INSTANCE),
    ("DELETE", phrases.V1_INSTANCE, INSTANCE),
    ("PUT", phrases.V1_BEAT, INSTANCE),
    ("PUT", phrases.V1_BEAT, {"serviceName": "guarded", "beat": json.dumps(INSTANCE)}),
    ("POST", phrases.V1_INSTANCE, INSTANCE | {"ephemeral": "false"}),
    ("GET", phrases.V1_LIST, {"serviceName": "guarded"}),
    ("GET", "/nacos/v1/ns/service/list", {"pageNo": "1", "pageSize": "10"}),
    ("GET", phrases.V1_CONFIG, CONFIG),
    ("POST", phrases.V1_CONFIG, CONFIG | {"content": "stolen"}),
    ("DELETE", phrases.V1_CONFIG, CONFIG),
    ("POST", phrases.V1_LISTEN, phrases.listening(("guarded", phrases.GROUP, ""))),
    ("POST", phrases.V3_INSTANCE, INSTANCE),
    ("DELETE", phrases.V3_INSTANCE, INSTANCE),
    ("GET", f"{phrases.V3_INSTANCE}/list", {"serviceName": "guarded"}),
    ("GET", phrases.V3_CONFIG, V3_CONFIG_KEY),
]
GUARDED_GRPC: list[tuple[str, str, dict[str, Any]]] = [
    ("ConfigQueryRequest", "ConfigQueryResponse", phrases.config("guarded")),
    ("ConfigPublishRequest", "ConfigPublishResponse", phrases.config("guarded", content="stolen")),
    ("ConfigRemoveRequest", "ConfigRemoveResponse", phrases.config("guarded")),
    ("ConfigBatchListenRequest", "ConfigChangeBatchListenResponse", phrases.listen(("guarded", ""))),
    ("InstanceRequest", "InstanceResponse", phrases.register("guarded")),
    ("BatchInstanceRequest", "BatchInstanceResponse", phrases.batch("guarded", [phrases.instance()])),
    ("PersistentInstanceRequest", "InstanceResponse", phrases.register("guarded", ephemeral=False)),
    ("SubscribeServiceRequest", "SubscribeServiceResponse", phrases.subscribe("guarded")),
    ("ServiceQueryRequest", "QueryServiceResponse", phrases.query("guarded")),
    ("ServiceListRequest", "ServiceListResponse", phrases.service("", pageNo=1, pageSize=10)),
]
HISTORIC_KEYS = [
    b"SecretKey012345678901234567890123456789012345678901234567890123456789",
    b"SecretKey01234567890123456789012345345678999987654901234567890123456789",
    base64.b64decode("VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg="),
    b"VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=",
    base64.b64decode("SecretKey01234567890123456789012345678901234567890123456789012345678"),
    b"",
    b"nacos",
]


@pytest.fixture(scope="module")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    """Start a node with authentication on and one secret configuration."""
    folder = tmp_path_factory.mktemp("guarded")
    with NodeThread(folder, "--log-level", "debug", admin_password=PASSWORD) as node:
        token = log_in(node)
        form = CONFIG | {"content": "secret", "accessToken": token}
        assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
        yield node
    assert "Traceback" not in node.errors
    assert PASSWORD not in node.errors
    assert token not in node.errors


def log_in(node: NodeProcess | NodeThread, password: str = PASSWORD, path: str = LOGINS[0]) -> str:
    answer = call_http(node.port, "POST", path, form={"username": "nacos", "password": password})
    assert answer.status == 200, answer
    token: str = answer.json["accessToken"]
    return token


def ask(
    node: NodeProcess, method: str, path: str, fields: Mapping[str, str], headers: Mapping[str, str] | None = None
) -> HttpAnswer:
    """Send a request: GET and DELETE with a query, all other methods with a form."""
    where = {"query": fields} if method in ("GET", "DELETE") else {"form": fields}
    return call_http(node.port, method, path, headers=headers, **where)


def reads_secret(node: NodeProcess, headers: Mapping[str, str], **more: str) -> bool:
    """Return whether a request with these headers can read the secret. Any status but 200 and 403 is an error."""
    answer = ask(node, "GET", phrases.V1_CONFIG, CONFIG | more, headers)
    assert answer.status in (200, 403), answer
    assert (answer.status == 200) == ("secret" in answer.text)
    return answer.status == 200


def sign(header: Mapping[str, Any], claims: Mapping[str, Any], key: bytes, digest: str = "sha256") -> str:
    def part(content: bytes) -> str:
        return base64.urlsafe_b64encode(content).rstrip(b"=").decode()

    signed = f"{part(json.dumps(header, separators=(',', ':')).encode())}."
    signed += part(json.dumps(claims, separators=(",", ":")).encode())
    return f"{signed}.{part(hmac.digest(key, signed.encode(), digest))}"


def valid_claims() -> dict[str, Any]:
    return {"sub": "nacos", "exp": int(time.time()) + 3600}


# --- valid identities


@pytest.mark.parametrize("path", LOGINS)
def test_login_returns_a_token(guarded: NodeThread, path: str) -> None:
    answer = call_http(guarded.port, "POST", path, {"username": "nacos"}, {"password": PASSWORD})
    login = answer.json
    assert set(login) == {"accessToken", "tokenTtl", "globalAdmin", "username"}
    assert (type(login["tokenTtl"]), login["globalAdmin"], login["username"]) == (int, True, "nacos")
    assert answer.headers["authorization"] == f"Bearer {login['accessToken']}"
    assert reads_secret(guarded, {"accessToken": login["accessToken"]})


def test_credentials_are_accepted_in_all_documented_places(guarded: NodeThread) -> None:
    token = log_in(guarded)
    for headers in ({"accessToken": token}, {"ACCESSTOKEN": token}, {"Authorization": f"Bearer {token}"}):
        assert reads_secret(guarded, headers)
    assert reads_secret(guarded, {}, accessToken=token)
    assert reads_secret(guarded, {}, username="nacos", password=PASSWORD), (
        "the Node.js SDK sends the password with each request"
    )
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        for headers in ({"accessToken": token}, {"AccessToken": token}, {"Authorization": f"Bearer {token}"}):
            answer = connection.call("ConfigQueryRequest", phrases.config("guarded"), headers)
            assert answer.body["content"] == "secret"


def test_basic_authentication_is_accepted(guarded: NodeThread) -> None:
    def basic(password: str) -> dict[str, str]:
        return {"Authorization": "Basic " + base64.b64encode(f"nacos:{password}".encode()).decode()}

    assert reads_secret(guarded, basic(PASSWORD))
    assert not reads_secret(guarded, basic("nacos"))
    for path in ("/nacos/actuator/prometheus", "/nacos/prometheus", "/nacos/v3/auth/user/list"):
        assert call_http(guarded.port, "GET", path, headers=basic(PASSWORD)).status == 200
    assert reads_secret(guarded, basic("of a proxy"), accessToken=log_in(guarded)), (
        "a proxy may forward its own credentials"
    )
    assert reads_secret(guarded, basic("of a proxy"), username="nacos", password=PASSWORD)


@pytest.mark.parametrize("path", ["/nacos/v3/auth/user", "/nacos/v1/auth/users"])
def test_new_user_is_not_taken_for_the_login(guarded: NodeThread, path: str) -> None:
    headers = {"Authorization": "Basic " + base64.b64encode(f"nacos:{PASSWORD}".encode()).decode()}
    account = {"username": "newcomer", "password": "of the newcomer"}
    assert call_http(guarded.port, "POST", path, form=account, headers=headers, within_s=PATIENCE_S).status == 200
    assert call_http(guarded.port, "DELETE", path, account, headers=headers, within_s=PATIENCE_S).status == 200


def test_authenticated_requests_succeed(guarded: NodeThread) -> None:
    token = {"accessToken": log_in(guarded)}
    name = {"serviceName": "allowed"}
    assert ask(guarded, "POST", phrases.V1_INSTANCE, INSTANCE | name, token).text == "ok"
    assert len(ask(guarded, "GET", phrases.V1_LIST, name, token).json["hosts"]) == 1
    assert ask(guarded, "PUT", phrases.V1_BEAT, INSTANCE | name, token).json["code"] == 10200
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        for kind, _, body in GUARDED_GRPC:
            if kind not in ("ConfigRemoveRequest", "ConfigPublishRequest", "PersistentInstanceRequest"):
                assert connection.call(kind, body, token).body["success"] is True, kind


def test_history_contains_the_authenticated_user(guarded: NodeThread) -> None:
    token = {"accessToken": log_in(guarded)}
    key = {"dataId": "signed", "groupName": phrases.GROUP}
    admin, history = "/nacos/v3/admin/cs/config", "/nacos/v3/admin/cs/history"
    v1 = {"dataId": "signed", "group": phrases.GROUP, "src_user": "mallory"}
    v2 = {"dataId": "signed", "group": phrases.GROUP, "srcUser": "mallory"}
    mallory = {"srcUser": "mallory"}

    def events() -> list[dict[str, Any]]:
        listed: list[dict[str, Any]] = ask(guarded, "GET", f"{history}/list", key, token).json["data"]["pageItems"]
        return listed

    def change(method: str, path: str, fields: Mapping[str, str], headers: Mapping[str, str] = token) -> None:
        assert ask(guarded, method, path, fields, headers).status == 200, (method, path)

    change("POST", phrases.V1_CONFIG, v1 | {"content": "1"})
    change("POST", "/nacos/v2/cs/config", v2 | {"content": "2"})
    change("POST", admin, key | mallory | {"content": "3"}, {"Authorization": f"Bearer {token['accessToken']}"})
    change("POST", admin, key | mallory | {"content": "4", "username": "nacos", "password": PASSWORD}, {})
    change("POST", admin, key | mallory | {"content": "5", "grayPercent": "0"})
    change("POST", f"{admin}/gray/promote", key | mallory | {"grayName": "percent"})
    change("POST", f"{history}/rollback", key | mallory | {"nid": events()[-1]["id"]})
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        published = phrases.config("signed", content="6", additionMap={"src_user": "mallory"})
        assert connection.call("ConfigPublishRequest", published, token).body["success"] is True
        assert connection.call("ConfigRemoveRequest", phrases.config("signed"), token).body["success"] is True
    change("POST", admin, key | {"content": "7"})
    change("DELETE", phrases.V1_CONFIG, v1)
    assert len(events()) >= 10
    assert {event["srcUser"] for event in events()} == {"nacos"}


def test_token_survives_a_restart_but_is_invalid_elsewhere(start_thread) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": PASSWORD}
    node = start_thread("--auth", "on", environment=environment)
    other = start_thread("--auth", "on", name="other", environment=environment)
    token = log_in(node)
    query = {"serviceName": "a", "accessToken": token}
    assert call_http(other.port, "GET", phrases.V1_LIST, query).status == 403
    node.stop()
    node.start()
    assert call_http(node.port, "GET", phrases.V1_LIST, query).status == 200


# --- missing or invalid identities


@pytest.mark.parametrize(("method", "path", "fields"), GUARDED, ids=lambda value: str(value)[:40])
@pytest.mark.thorough
def test_http_request_without_identity_is_refused(
    guarded: NodeThread, method: str, path: str, fields: Mapping[str, str]
) -> None:
    plain = ask(guarded, method, path, fields)
    assert plain.status == 403
    assert "secret" not in plain.text
    tricks: list[dict[str, str]] = [
        {"User-Agent": "Nacos-Server"},
        {"User-Agent": "Nacos-Server:v1.4.0"},
        {"serverIdentity": "security"},
        {"User-Agent": "Nacos-Server", "serverIdentity": "security", "X-Forwarded-For": "127.0.0.1"},
        {"accessToken": ""},
        {"accessToken": "AUTH_DISABLED"},
        {"Authorization": "Bearer"},
        {"Authorization": "Basic bmFjb3M="},
        {"Authorization": "Basic \u00e4"},
        {"username": "nacos", "password": ""},
    ]
    for headers in tricks:
        answer = ask(guarded, method, path, fields, headers)
        assert answer.status == 403, headers
    assert reads_secret(guarded, {"accessToken": log_in(guarded)}), (
        "the refused requests must not change the configuration"
    )


def test_refusal_has_the_error_format_of_nacos(guarded: NodeThread) -> None:
    answer = ask(guarded, "GET", phrases.V1_CONFIG, CONFIG)
    assert set(answer.json) == {"timestamp", "status", "error", "message", "path"}
    assert (answer.json["status"], answer.json["error"]) == (403, "Forbidden")
    assert answer.headers["content-type"].startswith("application/json")
    assert answer.headers["x-content-type-options"] == "nosniff"


@pytest.mark.parametrize(("kind", "answers", "body"), GUARDED_GRPC, ids=lambda value: str(value)[:30])
def test_grpc_request_without_identity_is_refused(
    guarded: NodeThread, kind: str, answers: str, body: dict[str, Any]
) -> None:
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        for headers in ({}, {"accessToken": "forged"}, {"username": "nacos"}, {"Authorization": "Bearer x"}):
            answer = connection.call(kind, body, headers)
            assert (answer.kind, answer.body["resultCode"], answer.body["errorCode"]) == (answers, 500, 403)
            assert (answer.body["success"], "secret" in str(answer.body)) == (False, False)


def test_health_and_login_need_no_token(guarded: NodeThread) -> None:
    for path in OPEN:
        assert call_http(guarded.port, "GET", path).status == 200
    with GrpcConnection(guarded.grpc_port) as connection:
        connection.set_up()
        assert connection.call("ServerCheckRequest", {}).body["success"] is True
        assert connection.call("HealthCheckRequest", {}).body["success"] is True


SPELLINGS = [
    "/nacos/v1/cs/configs/",
    "/nacos/v1/cs//configs",
    "//nacos/v1/cs/configs",
    "/nacos/v1/cs/./configs",
    "/nacos/v1/cs/x/../configs",
    "/nacos/v1/console/health/readiness/../../../cs/configs",
    "/nacos/v1/console/health/readiness/..;/..;/..;/cs/configs",
    "/nacos/v1/auth/login/../../cs/configs",
    "/nacos/v1/cs/%63onfigs",
    "/nacos/v1/cs%2fconfigs",
    "/nacos/v1/cs/%2e/configs",
    "/nacos/v1/cs/configs;x=1",
    "/nacos/v1;/cs/configs",
    "/nacos/v1/cs/configs%20",
    "/nacos/v1/cs/configs%00",
    "/nacos/v1/cs/configs.json",
    "/nacos/V1/CS/CONFIGS",
    "/v1/cs/configs",
    "http://a/nacos/v1/cs/configs",
    "/nacos/v1/cs/configs?x=/nacos/v1/auth/login",
    "/nacos/v1/cs/configs#/nacos/v1/auth/login",
]


@pytest.mark.thorough
@pytest.mark.parametrize("path", SPELLINGS)
@pytest.mark.parametrize("headers", [{}, {"User-Agent": "Nacos-Server"}], ids=["plain", "as a server"])
def test_path_spellings_do_not_bypass_authentication(
    guarded: NodeThread, path: str, headers: Mapping[str, str]
) -> None:
    query = "&".join(f"{name}={value}" for name, value in CONFIG.items())
    joint = "&" if "?" in path else "?"
    for method in ("GET", "HEAD", "POST", "DELETE"):
        answer = call_http(guarded.port, method, f"{path}{joint}{query}&content=stolen", headers=headers)
        assert answer.status in (400, 403, 404, 405), (method, answer)
        assert "secret" not in answer.text
    assert reads_secret(guarded, {"accessToken": log_in(guarded)})


@pytest.mark.parametrize("key", HISTORIC_KEYS, ids=lambda key: repr(key[:12]))
def test_token_signed_with_a_published_key_is_refused(guarded: NodeThread, key: bytes) -> None:
    for header, digest in [({"alg": "HS256"}, "sha256"), ({"alg": "HS512"}, "sha512"), ({"alg": "HS384"}, "sha384")]:
        for claims in (valid_claims(), valid_claims() | {"globalAdmin": True}):
            token = sign(header, claims, key, digest)
            assert not reads_secret(guarded, {"accessToken": token})
            assert not reads_secret(guarded, {"Authorization": f"Bearer {token}"})


def test_modified_token_is_refused(guarded: NodeThread) -> None:
    good = log_in(guarded)
    head, claims, signature = good.split(".")
    none = sign({"alg": "none"}, valid_claims(), b"").split(".")
    later = sign({"alg": "HS256"}, valid_claims() | {"exp": 99999999999}, b"").split(".")[1]
    forged = [
        f"{none[0]}.{none[1]}.",
        f"{none[0]}.{claims}.{signature}",
        f"{none[0]}.{claims}.",
        f"{head}.{later}.{signature}",
        f"{head}.{claims}.",
        f"{head}.{claims}",
        f"{head}.{claims}.{signature[:-1]}",
        f"{head}.{claims}.{'A' * len(signature)}",
        f"{head}.{claims}.{signature}.{signature}",
        f".{claims}.{signature}",
        "..",
        ".",
        "a" * 60_000,
        "\u00e4\u00f6",
        "%00",
    ]
    for token in forged:
        assert not reads_secret(guarded, {}, accessToken=token), token
    assert reads_secret(guarded, {}, accessToken=good)


def token_key(node: NodeProcess) -> bytes:
    log = Log.open(node.data / "log")
    try:
        payloads = [payload for _, _, payload in log.slice(2, log.last_index, 1 << 20) if payload]
    finally:
        log.close()
    found = [decode_command(unwrap_entry(entries.decode(payload).command)) for payload in payloads]
    (key,) = [command.token_key for command in found if isinstance(command, SetAdministrator)]
    return key


@pytest.mark.thorough
def test_expired_and_unusual_tokens_are_refused(start_node: StartNode) -> None:
    """The tokens are signed with the key from the data folder, so only their claims and algorithms are wrong."""
    node = start_node("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD})
    head, claims, signature = log_in(node).split(".")
    node.kill()
    key = token_key(node)
    assert hmac.digest(key, f"{head}.{claims}".encode(), "sha256") == base64.urlsafe_b64decode(signature + "=")
    node.start()

    def passes(token: str) -> bool:
        return call_http(node.port, "GET", phrases.V1_LIST, {"serviceName": "a", "accessToken": token}).status == 200

    assert passes(sign({"alg": "HS256"}, valid_claims(), key))
    assert not passes(sign({"alg": "HS256"}, valid_claims() | {"exp": int(time.time()) - 1}, key))
    assert not passes(sign({"alg": "HS512"}, valid_claims(), key, "sha512"))
    assert not passes(sign({"alg": "none"}, valid_claims(), key))
    assert not passes(sign({"alg": "HS256"}, {"sub": "nacos"}, key))
    assert not passes(sign({"alg": "HS256"}, {"exp": int(time.time()) + 3600}, key))
    assert not passes(sign({"alg": "HS256"}, valid_claims() | {"sub": "somebody"}, key))
    assert not passes(sign({"alg": "HS256"}, valid_claims() | {"exp": "9999999999"}, key))


# --- passwords


@pytest.mark.parametrize("path", LOGINS)
def test_failed_login_does_not_reveal_whether_the_user_exists(new_node: NodeThread, path: str) -> None:
    """`test_rights.py` compares the work for both."""
    node, tried = new_node, [("nacos", "wrong"), ("nobody", "wrong"), ("nobody", PASSWORD), ("nacos", "nacos")]
    answers = [call_http(node.port, "POST", path, form={"username": user, "password": text}) for user, text in tried]
    assert {answer.status for answer in answers} == {403}
    assert len({answer.content for answer in answers}) == 1
    assert "User not found! Please check user exist or password is right!" in answers[0].text
    for form in ({}, {"username": "nacos"}, {"password": PASSWORD}, {"username": "nacos", "password": "x" * 10_000}):
        assert call_http(node.port, "POST", path, form=form).status == 403


@pytest.mark.thorough
def test_initial_password_is_random_and_not_stored(start_node: StartNode) -> None:
    node = start_node("--auth", "on")
    (line,) = [each for each in node.lines if "password of" in each]
    password = line.rsplit(" ", 1)[1]
    assert re.fullmatch(r"\S{16,}", password)
    assert log_in(node, password)
    for known in ("nacos", "admin", "", "password"):
        form = {"username": "nacos", "password": known}
        assert call_http(node.port, "POST", LOGINS[0], form=form).status == 403
    node.end()
    node.start()
    assert not any("password of" in line for line in node.lines), "the password is logged only once"
    assert log_in(node, password)
    kept = read_files(node.data)
    assert not any(password.encode() in content for content in kept.values())
    private = [node.data, *(path for path in kept if path.suffix == ".key")]
    assert len(private) > 1
    assert not any(path.stat().st_mode & 0o077 for path in private)


def test_login_always_succeeds_with_authentication_off(start_thread) -> None:
    node = start_thread()
    for path in LOGINS:
        login = call_http(node.port, "POST", path, form={"username": "any", "password": "any"}).json
        assert (login["accessToken"], type(login["tokenTtl"])) == ("AUTH_DISABLED", int)
    query = {"serviceName": "a", "accessToken": "AUTH_DISABLED"}
    assert call_http(node.port, "GET", phrases.V1_LIST, query).status == 200


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeThread]:
    with NodeThread(tmp_path, admin_password=PASSWORD) as running:
        yield running


def guess_until_limited(guess: Callable[[int], HttpAnswer]) -> HttpAnswer:
    """Send wrong passwords until the server limits them, and return its answer."""
    for number in range(4 * LOGIN_FAILURES_MAX):
        answer = guess(number)
        if answer.status == 429:
            return answer
        assert answer.status == 403
    pytest.fail("no guess was limited")


def test_password_guessing_is_limited_despite_forged_addresses(start_thread) -> None:
    node = start_thread("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD})

    def guess(number: int) -> HttpAnswer:
        headers = {"X-Forwarded-For": f"10.0.0.{number}", "X-Real-IP": f"10.0.0.{number}"}
        form = {"username": "nacos", "password": f"guess-{number}"}
        return call_http(node.port, "POST", LOGINS[0], form=form, headers=headers)

    assert int(guess_until_limited(guess).headers["retry-after"]) >= 1


def test_wrong_passwords_do_not_block_valid_logins(new_node: NodeThread) -> None:
    """All clients have the same address, as behind a proxy."""
    node = new_node

    def log_in_as(user: str, password: str) -> HttpAnswer:
        form = {"username": user, "password": password}
        return call_http(node.port, "POST", LOGINS[0], form=form, within_s=SCRYPT_WITHIN_S)

    accounts = Accounts(node.port, PASSWORD)
    accounts.do("POST", "user", username="ann", password="password of ann")
    assert {log_in_as("ann", "old password").status for _ in range(3 * LOGIN_FAILURES_MAX)} == {403}
    guess_until_limited(lambda number: log_in_as("ann", f"guess-{number}"))
    guess_until_limited(lambda number: log_in_as("nacos", f"guess-{number}"))
    assert log_in_as("nacos", PASSWORD).status == 200, "clients that have logged in before are not limited"
    assert (
        call_http(node.port, "GET", phrases.V1_LIST, INSTANCE | {"username": "nacos", "password": PASSWORD}).status
        == 200
    )
    for _ in range(LOGIN_TURNS_COUNT_MAX):
        answer = log_in_as("ann", "password of ann")
        if answer.status != 429:
            break
        node.advance(seconds=int(answer.headers["retry-after"]))
    assert answer.status == 200, "a new client must get its turn"
    assert log_in_as("ann", "old password").status == 403


@pytest.mark.thorough
def test_flood_of_logins_does_not_slow_registrations(start_node: StartNode) -> None:
    node = start_node("--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD} | FULL_COST)
    token = log_in(node)
    quiet_s = registration_times(node, token)
    stop, is_flooding = threading.Event(), threading.Event()

    def flood(number: int) -> None:
        headers = {"X-Forwarded-For": f"10.1.0.{number}"}
        with closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)) as connection:
            for attempt in range(10_000):
                if stop.is_set():
                    break
                form = {"username": "nacos", "password": f"{number}-{attempt}"}
                assert ask_http(connection, "POST", LOGINS[0], form=form, headers=headers).status in (403, 429)
                is_flooding.set()

    threads = [threading.Thread(target=flood, args=(number,)) for number in range(8)]
    for thread in threads:
        thread.start()
    try:
        assert is_flooding.wait(PATIENCE_S)
        flooded_s = registration_times(node, token)
    finally:
        stop.set()
        for thread in threads:
            thread.join(PATIENCE_S)
    assert statistics.median(flooded_s) < max(0.05, 20 * statistics.median(quiet_s))
    assert node.memory_bytes() < 200 * 1024 * 1024


def registration_times(node: NodeProcess, token: str) -> list[float]:
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    took_s = []
    for port in range(1, 101):
        form = INSTANCE | {"port": str(port), "accessToken": token}
        began = time.monotonic()
        assert ask_http(connection, "POST", phrases.V1_INSTANCE, form=form).text == "ok"
        took_s.append(time.monotonic() - began)
    connection.close()
    return took_s


@pytest.mark.thorough
def test_slow_logins_are_logged_with_their_cause(start_node: StartNode) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": PASSWORD} | FULL_COST
    node = start_node("--auth", "on", "--slow-request-ms", "1", environment=environment)
    forms = [{"username": f"user{number}", "password": "wrong"} for number in range(32)]
    with ThreadPoolExecutor(len(forms)) as pool:
        assert {*pool.map(lambda form: call_http(node.port, "POST", LOGINS[0], form=form).status, forms)} == {403}
    wait_for_log(node, "cause: passwords waited for their check")
    assert "majority" not in node.errors
