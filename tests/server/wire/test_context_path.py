"""The routes below another path than /nacos, and those at the root: the console of Nacos 3, bookmarks, metrics."""

from urllib.parse import urljoin

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD
from support.node_process import NodeProcess
from support.wire.client import call_http

NAMED = {"dataId": "a", "group": "G"}
LOGIN = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}


@pytest.mark.parametrize(("given", "path"), [("/apps/registry/", "/apps/registry"), ("/", "")])
def test_routes_are_served_and_protected_below_the_context_path(tmp_path, given, path) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path, "--context-path", given, "--auth", "on", environment=environment) as node:
        assert f"console http://127.0.0.1:{node.port}{path}/ui/" in node.lines
        configs, instance = f"{path}/v1/cs/configs", {"serviceName": "s", "ip": "10.0.0.1", "port": 80}
        assert call_http(node.port, "POST", configs, form=NAMED | {"content": "x"}).status == 403
        assert call_http(node.port, "POST", f"{path}/v1/ns/instance", instance).status == 403
        assert call_http(node.port, "GET", "/v3/console/core/namespace/list").status == 403

        token = {"accessToken": call_http(node.port, "POST", f"{path}/v1/auth/login", form=LOGIN).json["accessToken"]}
        assert call_http(node.port, "POST", configs, token, NAMED | {"content": "x"}).text == "true"
        assert call_http(node.port, "POST", f"{path}/v1/ns/instance", token | instance).text == "ok"
        for each in (configs, "/nacos/v1/cs/configs"):
            assert call_http(node.port, "GET", each, token | NAMED).text == "x"
        assert call_http(node.port, "GET", "/v3/console/core/namespace/list", token).status == 200
        assert call_http(node.port, "POST", "/v3/auth/user/login", form=LOGIN).status == 200
        assert call_http(node.port, "GET", "/health/ready").status == 200
        assert call_http(node.port, "GET", "/metrics").status == 403
        assert "nacos_core_up 1\n" in call_http(node.port, "GET", "/metrics", token).text

        for bookmark in ("/index.html", f"{path}/index.html", "/nacos/index.html", "/nacos/index.html/"):
            target = urljoin(bookmark, call_http(node.port, "GET", bookmark).headers["location"])
            assert target in (f"{path}/ui/", "/nacos/ui/")
            assert '<div id="app">' in call_http(node.port, "GET", target).text


def test_only_console_routes_of_nacos_3_are_at_the_root(node: NodeProcess) -> None:
    named = {"dataId": "root", "groupName": "G"}
    assert call_http(node.port, "POST", "/v3/console/cs/config", form=named | {"content": "x"}).json["data"] is True
    assert call_http(node.port, "GET", "/v3/console/cs/config", named).json["data"]["content"] == "x"
    assert call_http(node.port, "GET", "/v3/console/health/liveness").status == 200
    assert call_http(node.port, "GET", "/v3/admin/cs/config", named).status == 404
