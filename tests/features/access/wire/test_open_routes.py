"""What web pages and strangers can read without a login."""

import base64

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, log_in
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

CONFIG = {"dataId": "payroll.yaml", "group": "PAYROLL"}
BROWSER = {"Accept-Language": ""}
REBOUND = BROWSER | {"Host": "page.example:8848"}
WITH_EFFECTS = ("/nacos/v3/admin/core/backup", "/nacos/v2/core/loader/reloadCurrent")
ALLOWED = ("--allowed-origins", "http://nacos.example:8848")


def is_refused(node, path, headers):
    answer = call_http(node.port, "GET", path, CONFIG | {"count": 0}, headers=headers)
    assert answer.status in (200, 404) or "--allowed-origins" in answer.text
    return answer.status == 403


def start(folder, auth, *arguments):
    environment = {} if auth == "off" else {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    return NodeThread(folder, "--auth", auth, *arguments, environment=environment)


@pytest.mark.parametrize("auth", ["off", "console", "observe"])
def test_loopback_node_refuses_only_browsers_under_public_names(tmp_path, auth):
    with start(tmp_path, auth, *ALLOWED) as node:
        for more in ({}, {"accessToken": "wrong"}, {"X-Nacos-Console": "1"}, {"X-Forwarded-Host": "localhost"}):
            assert is_refused(node, phrases.V1_CONFIG, REBOUND | more), more
        assert not is_refused(node, "/health", REBOUND)
        assert not is_refused(node, phrases.V1_CONFIG, {"Host": "page.example"})
        assert not is_refused(node, phrases.V1_CONFIG, REBOUND | {"Sec-Fetch-Mode": "cors"}), "fetch of Node.js"
        for host in ("localhost:8848", "[::1]:8848", "nacos", "Nacos.example:8848", "nacos.example"):
            assert not is_refused(node, phrases.V1_CONFIG, BROWSER | {"Host": host}), host


def test_node_on_other_addresses_guards_only_effects(tmp_path, monkeypatch):
    monkeypatch.setattr("nacos_core.server.connections.hub.is_loopback", lambda ip: False)
    with start(tmp_path, "off", *ALLOWED) as node:
        assert not is_refused(node, phrases.V1_CONFIG, REBOUND)
        for path in WITH_EFFECTS:
            assert is_refused(node, path, REBOUND | {"Referer": "http://page.example:8848/", "X-Nacos-Console": "1"})
            assert is_refused(node, path, BROWSER | {"Referer": "http://page.example/"})
            assert is_refused(node, path, BROWSER)
            assert not is_refused(node, path, BROWSER | {"Referer": f"{node.url}/nacos/"})
            assert not is_refused(node, path, BROWSER | {"Host": "nacos.example:8848"})
            assert not is_refused(node, path, {"Host": "page.example"})


def test_token_passes_but_the_basic_login_of_a_browser_does_not(tmp_path):
    with start(tmp_path, "on") as node:
        token = log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)
        basic = base64.b64encode(f"nacos:{ADMINISTRATOR_PASSWORD}".encode()).decode()
        for path in WITH_EFFECTS:
            assert not is_refused(node, path, REBOUND | {"accessToken": token})
            assert is_refused(node, path, BROWSER | {"Authorization": f"Basic {basic}"})


@pytest.mark.parametrize("auth", ["off", "console", "on"])
def test_health_and_metrics_quote_no_input(tmp_path, auth):
    with start(tmp_path, auth) as node, GrpcConnection(node.grpc_port) as client:
        login = {} if auth == "off" else {"accessToken": log_in(node.port, "nacos", ADMINISTRATOR_PASSWORD)}
        refused = [{"content": 'password: "******"'}, {"content": "a: 1", "values": "payroll"}] * 3
        for form in ({"content": "password: abc"}, *refused):
            status = call_http(node.port, "POST", phrases.V1_CONFIG, login, CONFIG | form).status
            assert status == (400 if form in refused else 200)
        call_http(node.port, "PAYROLL", "/nacos/payroll", login)
        client.set_up(labels={"AppName": "payroll"})
        client.call("PayrollRequest", {})
        node.advance(seconds=2)
        for path in ("/health", "/nacos/actuator/prometheus"):
            text = call_http(node.port, "GET", path, login).text
            assert (text.count("refused again and again"), "payroll" in text.lower()) == (1, False)
        assert ("payroll" in call_http(node.port, "GET", "/nacos/v3/console/health/troubles").text) is (auth == "off")
        assert "PAYROLL/payroll.yaml" in call_http(node.port, "GET", "/nacos/v3/auth/access/report", login).text
