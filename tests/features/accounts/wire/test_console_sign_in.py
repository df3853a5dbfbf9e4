"""`--auth console`: people must log in, applications need not."""

import http.client
from collections.abc import Iterator

import pytest

from features.accounts.wire.test_every_right import GUARDED, KEYS, VALUES
from support import api
from support.accounts import ADMINISTRATOR_PASSWORD, SCRYPT_WITHIN_S, Accounts
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import GrpcConnection, ask_http, call_http

CONFIG = {"dataId": "a", "group": phrases.GROUP}


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeThread(tmp_path_factory.mktemp("console"), "--auth", "console", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


def is_for_applications(route: tuple[str, str]) -> bool:
    audience = api.AUDIENCES[route]
    return route[1].startswith("/nacos/v3/client/") or (audience is not None and audience.value == "client")


def test_only_routes_of_applications_need_no_login(node: NodeThread) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=PATIENCE_S)
    for method, path in GUARDED:
        names = api.parameters(method, path).items()
        query = {name: VALUES.get(name, "a") for name, is_required in names if is_required or name in KEYS}
        if path.endswith("/instance/drain"):
            query["ip"] = "127.0.0.1"  # without a login, only its own address
        answer = ask_http(connection, method, path.replace("{", "").replace("}", ""), query)
        assert (answer.status != 403) == is_for_applications((method, path)), (method, path, answer)
    connection.close()


def test_console_operation_under_a_path_of_applications_needs_a_login(node: NodeThread) -> None:
    form = CONFIG | {"content": "hidden"}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
    assert call_http(node.port, "GET", phrases.V1_CONFIG, CONFIG).text == "hidden"
    token = {"accessToken": Accounts(node.port).token}
    for operation in (
        {"search": "accurate", "pageNo": "1", "pageSize": "9"},
        {"show": "all"},
        {"export": "true"},
        {"exportV2": "true"},
    ):
        answer = call_http(node.port, "GET", phrases.V1_CONFIG, CONFIG | operation)
        assert (answer.status, "hidden" in answer.text) == (403, False), operation
        assert call_http(node.port, "GET", phrases.V1_CONFIG, CONFIG | operation, headers=token).status == 200


def test_applications_use_grpc_with_and_without_credentials(node: NodeThread) -> None:
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        for headers in ({}, {"accessToken": "outdated"}):
            published = connection.call("ConfigPublishRequest", phrases.config("b") | {"content": "1"}, headers)
            assert published.body["success"] is True
            assert connection.call("ConfigQueryRequest", phrases.config("b"), headers).body["content"] == "1"
            assert connection.call("InstanceRequest", phrases.register("orders"), headers).body["success"] is True
        asked = phrases.listen(("b", ""))
        assert connection.call("ConfigBatchListenRequest", asked).body["success"] is True
        form = {"dataId": "b", "group": phrases.GROUP, "content": "2"}
        assert call_http(node.port, "POST", phrases.V1_CONFIG, form=form).text == "true"
        connection.wait_push("ConfigChangeNotifyRequest")


def test_people_have_only_the_permissions_of_their_roles(node: NodeThread) -> None:
    accounts = Accounts(node.port)
    headers = {"accessToken": accounts.add("ann", dev="r")}
    path = "/nacos/v3/console/cs/config/list"
    page = {"pageNo": "1", "pageSize": "9"}
    assert call_http(node.port, "GET", path, page | {"namespaceId": "dev"}, headers=headers).status == 200
    assert call_http(node.port, "GET", path, page | {"namespaceId": "prod"}, headers=headers).status == 403
    form = {"dataId": "a", "groupName": phrases.GROUP, "namespaceId": "dev", "content": "1"}
    console = "/nacos/v3/console/cs/config"
    assert call_http(node.port, "POST", console, form=form, headers=headers).status == 403
    wrong = {"username": "ann", "password": "wrong"}
    login = "/nacos/v3/auth/user/login"
    assert call_http(node.port, "POST", login, form=wrong, within_s=SCRYPT_WITHIN_S).status == 403
    state = call_http(node.port, "GET", "/nacos/v3/console/server/state").json
    assert (state["auth_enabled"], state["login_page_enabled"]) == ("false", "true")


def test_page_of_a_public_name_cannot_change_data_of_applications(node: NodeThread) -> None:
    """A public name can be made to point to the node, and applications need no token."""
    headers = {"Host": "evil.example", "Origin": "http://evil.example"}
    answer = call_http(node.port, "POST", phrases.V1_CONFIG, form=CONFIG | {"content": "stolen"}, headers=headers)
    assert answer.status == 403
