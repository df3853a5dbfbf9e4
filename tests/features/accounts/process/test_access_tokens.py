"""Access tokens at real nodes: everywhere that a login is accepted, until their end or their removal."""

import base64
import time
from collections.abc import Callable, Iterator
from hashlib import md5
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from cli.process.test_client_commands import Tool
from support.accounts import ADMINISTRATOR_PASSWORD, AUTH, SCRYPT_WITHIN_S, Accounts
from support.data_files import read_files
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

if TYPE_CHECKING:
    from support.cluster_process import ClusterProcess

ENVIRONMENT = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
METRICS = "/nacos/actuator/prometheus"
CONFIG = {"dataId": "a", "group": phrases.GROUP, "tenant": "dev"}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(
        tmp_path_factory.mktemp("tokens"), "--auth", "on", "--log-level", "debug", environment=ENVIRONMENT
    ) as running:
        yield running
    assert "Traceback" not in running.errors
    assert "nacos-core-token-" not in running.errors


@pytest.fixture
def new_node(tmp_path: Path) -> Iterator[NodeThread]:
    with NodeThread(tmp_path, admin_password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture(scope="module")
def accounts(node: NodeThread) -> Accounts:
    return Accounts(node.port)


def create(accounts: Accounts, name: str, role: str = "", *, now_ms: int, seconds: int = 3600) -> str:
    """Create a token, and give its role all permissions in the namespace dev."""
    expires = str(now_ms + seconds * 1000)
    created = accounts.do("POST", "token", name=name, role=role, expires=expires)
    if role:
        accounts.do("POST", "permission", role=role, resource="dev:*:*", action="rw")
    secret: str = created["accessToken"]
    return secret


def basic(user: str, password: str) -> dict[str, str]:
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def status(port: int, headers: dict[str, str], path: str = METRICS, **query: str) -> int:
    return call_http(port, "GET", path, query, headers=headers).status


def test_token_is_accepted_wherever_a_login_is(node: NodeThread, accounts: Accounts) -> None:
    secret = create(accounts, "everywhere", "deploys", now_ms=node.clock.wall_ms())
    bearer = {"Authorization": f"Bearer {secret}"}
    form = CONFIG | {"content": "1"}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form, headers=bearer).text == "true"
    for headers in (bearer, {"accessToken": secret}, basic("prometheus", secret), basic("nacos", secret)):
        assert status(node.port, headers, phrases.V1_CONFIG, **CONFIG) == 200
        assert status(node.port, headers, phrases.V1_CONFIG, **CONFIG | {"tenant": "prod"}) == 403
        assert status(node.port, headers, f"{AUTH}/user/list") == 403, "the name in a request gives no permissions"
    answer = call_http(node.port, "POST", f"{AUTH}/user/login", form={"username": "nacos", "password": secret}).json
    assert (answer["accessToken"], answer["globalAdmin"], answer["username"]) == (secret, False, "token everywhere")
    assert answer["tokenTtl"] == 3600
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        asked = phrases.config("a", tenant="dev")
        assert connection.call("ConfigQueryRequest", asked, {"accessToken": secret}).body["content"] == "1"
    key = {"dataId": "a", "groupName": phrases.GROUP, "namespaceId": "dev"}
    history = call_http(node.port, "GET", "/nacos/v3/admin/cs/history/list", key, headers=bearer).json
    assert history["data"]["pageItems"][0]["srcUser"] == "token everywhere"


def test_token_without_a_role_only_reads_metrics(node: NodeThread, accounts: Accounts) -> None:
    headers = basic("prometheus", create(accounts, "prometheus", now_ms=node.clock.wall_ms()))
    assert status(node.port, headers) == 200
    assert status(node.port, headers, phrases.V1_CONFIG, **CONFIG) == 403
    assert status(node.port, basic("prometheus", "nacos-core-token-wrong")) == 403


def listen(connection: GrpcConnection, secret: str) -> dict[str, Any]:
    connection.set_up()
    asked = phrases.listen(("a", ""), tenant="dev")
    return connection.call("ConfigBatchListenRequest", asked, {"accessToken": secret}).body


def publish(accounts: Accounts, content: str) -> None:
    form = CONFIG | {"content": content, "accessToken": accounts.token}
    assert call_http(accounts.port, "POST", phrases.V1_CONFIG, form=form).text == "true"


def test_expired_token_gets_no_answers_and_no_pushes(new_node: NodeThread) -> None:
    node, accounts = new_node, Accounts(new_node.port)
    secret = create(accounts, "short", "deploys", now_ms=node.clock.wall_ms(), seconds=600)
    bearer = {"Authorization": f"Bearer {secret}"}
    assert status(node.port, bearer) == 200
    with GrpcConnection(node.grpc_port) as connection:
        assert listen(connection, secret)["success"]
        publish(accounts, "before the end")
        connection.wait_push("ConfigChangeNotifyRequest")
        current = phrases.listen(("a", md5(b"before the end").hexdigest()), tenant="dev")
        connection.call("ConfigBatchListenRequest", current, {"accessToken": secret})  # ends the reminders
        node.advance(seconds=602)
        for headers in (bearer, basic("x", secret)):
            answer = call_http(node.port, "GET", METRICS, headers=headers)
            assert (answer.status, "token expired!" in answer.text) == (403, True)
        login = {"username": "x", "password": secret}
        assert call_http(node.port, "POST", f"{AUTH}/user/login", form=login, within_s=SCRYPT_WITHIN_S).status == 403
        connection.pushes.clear()
        publish(accounts, "after the end")
        node.deliver_pushes(connection)
        assert connection.pushes == []


def test_token_secret_is_not_stored_or_listed(node: NodeThread, accounts: Accounts) -> None:
    secret = create(accounts, "listed", now_ms=node.clock.wall_ms())
    page = accounts.do("GET", "token/list", name="list*", search="blur")
    (found,) = page["pageItems"]
    assert set(found) == {"name", "role", "created", "expires"}
    assert abs(found["created"] - node.clock.wall_ms()) < 1000
    contents = read_files(node.data).values()
    assert any(b"listed" in content for content in contents)
    assert not any(secret.encode() in content for content in contents)


def test_token_commands_create_list_and_remove(node: NodeThread, tmp_path: Path) -> None:
    tool = Tool(node, tmp_path)
    tool.environment |= ENVIRONMENT
    patient = ("--timeout", str(PATIENCE_S))
    secret = tool.run_ok("token", "add", "pipeline", "--role", "ops", "--days", "1", *patient).strip()
    tool.run_ok("permission", "add", "ops", ":*:*", "rw", *patient)
    login = {"NACOS_CORE_USERNAME": "pipeline", "NACOS_CORE_PASSWORD": secret}
    assert tool.run("config", "set", "from-a-pipeline", "1", **login).returncode == 0
    assert "pipeline ops 20" in " ".join(tool.run_ok("token", "list", *patient).split())
    again = tool.run("token", "add", "pipeline", "--days", "1", *patient)
    assert (again.returncode, "token 'pipeline' exists" in again.stderr) == (1, True)
    assert tool.json("token", "remove", "pipeline", *patient) == {"removed": "pipeline"}
    assert tool.run("config", "set", "from-a-pipeline", "2", **login, NACOS_CORE_ADMIN_PASSWORD="").returncode == 1
    missing = tool.run("token", "remove", "pipeline", *patient)
    assert (missing.returncode, "there is no token pipeline" in missing.stderr) == (1, True)


@pytest.mark.thorough
def test_removed_token_is_refused_by_all_members_at_once(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment |= ENVIRONMENT
    cluster.start()
    first, *_, last = cluster.nodes
    accounts = Accounts(first.port)
    bearer = {"Authorization": f"Bearer {create(accounts, 'shared', 'deploys', now_ms=int(time.time() * 1000))}"}
    assert [status(node.port, bearer) for node in cluster.nodes] == [200, 200, 200]
    with GrpcConnection(last.grpc_port) as connection:
        assert listen(connection, bearer["Authorization"].removeprefix("Bearer "))["success"]
        accounts.do("DELETE", "token", name="shared")
        assert [status(node.port, bearer) for node in cluster.nodes] == [403, 403, 403]
        assert connection.stream_ended()
