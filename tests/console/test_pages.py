"""The node serves the files of the console, and the endpoints that only the console needs."""

import gzip
import re
from functools import partial
from typing import TYPE_CHECKING, Any
from urllib.parse import urljoin

import pytest
import trio

from nacos_core.node import run_node
from nacos_core.settings import Settings
from support.wire import phrases
from support.wire.client import HttpAnswer, call_http

if TYPE_CHECKING:
    from support.accounts import Accounts
    from support.node_process import NodeProcess

PAGE = "/nacos/ui/"
BROWSER = {"Accept": "text/html,application/xhtml+xml,*/*;q=0.8", "Accept-Encoding": "gzip, deflate"}
FIRST_VIEW_BYTES_MAX = 150_000


def get(node: NodeProcess, path: str, **headers: str) -> HttpAnswer:
    return call_http(node.port, "GET", path, headers={name.replace("_", "-"): each for name, each in headers.items()})


def files_of_page(node: NodeProcess) -> list[str]:
    return [urljoin(PAGE, each) for each in addresses_in(get(node, PAGE).text)]


def addresses_in(page: str) -> list[str]:
    return re.findall(r'(?:src|href)="([^"]+)"', page)


@pytest.mark.parametrize("path", ["/nacos/", "/nacos"])
def test_browser_is_redirected_to_the_console(node: NodeProcess, path: str) -> None:
    answer = call_http(node.port, "GET", path, headers=BROWSER)
    assert (answer.status, urljoin(f"/proxy{path}", answer.headers["location"])) == (302, f"/proxy{PAGE}")
    assert "readiness" in call_http(node.port, "GET", "/nacos/", headers={"Accept": "*/*"}).text


@pytest.mark.parametrize(
    "path", [PAGE, "/nacos/ui", "/nacos/ui/configs", "/nacos/ui/configs/", "/nacos/ui/config?name=a.yaml"]
)
def test_addresses_of_views_return_the_page(node: NodeProcess, path: str) -> None:
    answer = get(node, path)
    assert (answer.status, answer.headers["content-type"]) == (200, "text/html;charset=UTF-8")
    assert '<div id="app">' in answer.text
    assert answer.headers["cache-control"] == "no-cache"
    behind_proxy = [urljoin(path.replace("/nacos", "/registry"), each) for each in addresses_in(answer.text)]
    assert behind_proxy == [each.replace("/nacos", "/registry") for each in files_of_page(node)]


def test_console_allows_only_its_own_scripts_and_no_frames(node: NodeProcess) -> None:
    for path in (PAGE, *files_of_page(node)):
        headers = get(node, path).headers
        policy = headers["content-security-policy"]
        assert "default-src 'none'" in policy
        assert "script-src 'self';" in policy
        assert "frame-ancestors 'none'" in policy
        assert "unsafe" not in policy
        assert (headers["x-content-type-options"], headers["referrer-policy"]) == ("nosniff", "no-referrer")
    page = get(node, PAGE).text
    assert re.search(r"<script(?! type=\"module\" crossorigin src=)", page) is None, "no inline script"
    assert "<style" not in page


def test_files_are_sent_as_they_are_stored(node: NodeProcess) -> None:
    files = files_of_page(node)
    assert files
    for path in files:
        plain, compressed = get(node, path), get(node, path, Accept_Encoding="gzip")
        assert compressed.headers["content-encoding"] == "gzip"
        assert gzip.decompress(compressed.content) == plain.content
        assert "immutable" in plain.headers["cache-control"]


def test_first_view_is_small(node: NodeProcess) -> None:
    contents = [get(node, path, Accept_Encoding="gzip").content for path in (PAGE, *files_of_page(node))]
    assert sum(map(len, contents)) < FIRST_VIEW_BYTES_MAX


def test_current_file_is_not_sent_again(node: NodeProcess) -> None:
    tag = get(node, PAGE).headers["etag"]
    answer = get(node, PAGE, If_None_Match=tag)
    assert (answer.status, answer.content) == (304, b"")
    assert get(node, PAGE, If_None_Match='"another"').status == 200


def test_unknown_file_is_missing(node: NodeProcess) -> None:
    for name in ("unknown.js", "..%2fpages.py", "sources", "index.html.gz"):
        answer = get(node, PAGE + name)
        assert answer.status == 404 or '<div id="app">' in answer.text


# --- endpoints of the console


def session(node: NodeProcess, token: str) -> Any:
    return get(node, "/nacos/v3/console/session", accessToken=token).json["data"]


def test_session_without_authentication_has_all_rights(node: NodeProcess) -> None:
    found = session(node, "")
    assert (found["username"], found["globalAdmin"]) == ("", True)
    assert found["namespaces"][0] == {
        "namespace": "public",
        "name": "public",
        "config": "rw",
        "naming": "rw",
        "value": "rw",
        "mayOverride": True,
    }


def test_session_has_the_rights_of_the_user(guarded: NodeProcess, accounts: Accounts) -> None:
    assert get(guarded, "/nacos/v3/console/session").status == 403
    assert session(guarded, accounts.token)["globalAdmin"]
    token = accounts.add("reader", public="r")
    accounts.permit("reader", "public:orders:naming/*", "w")
    found = session(guarded, token)
    assert (found["username"], found["globalAdmin"]) == ("reader", False)
    assert [(each["namespace"], each["config"], each["naming"]) for each in found["namespaces"]] == [
        ("public", "r", "rw")
    ]


def publish(node: NodeProcess, token: str = "", **form: str) -> None:
    headers = {"accessToken": token}
    answer = call_http(node.port, "POST", "/nacos/v3/console/cs/config", form={"content": "x"} | form, headers=headers)
    assert answer.json["code"] == 0, answer


def test_contents_count_only_readable_namespaces(guarded: NodeProcess, accounts: Accounts) -> None:
    whole, part, hidden = (phrases.unique(each) for each in ("a-whole", "b-part", "c-hidden"))
    user = phrases.unique("counter")
    token = accounts.add(user, **{whole: "r"})
    accounts.permit(user, f"{part}:pay:*", "r")
    accounts.permit(user, "*:elsewhere:naming/*", "r")

    def contents(kind: str, token: str = token) -> list[tuple[str, int | None]]:
        found = get(guarded, f"/nacos/v3/console/session/contents?kind={kind}", accessToken=token).json["data"]
        return sorted((each["namespace"], each["count"]) for each in found)

    def fill(namespace: str) -> None:
        publish(guarded, accounts.token, namespaceId=namespace, groupName="other", dataId="a")
        form = {"namespaceId": namespace, "serviceName": "a", "ip": "10.0.0.1", "port": 80, "ephemeral": "false"}
        headers = {"accessToken": accounts.token}
        assert call_http(guarded.port, "POST", phrases.V1_INSTANCE, form=form, headers=headers).text == "ok"

    for namespace in (whole, part, hidden):
        fill(namespace)
    assert contents("config") == [(whole, 1), (part, None)]
    assert [each for each in contents("naming") if each[0] == hidden or each[1] is not None] == [(whole, 1)]
    assert (hidden, 1) in contents("naming", accounts.token)
    assert "*" in dict(contents("config", accounts.token)), "nobody has created these namespaces"
    assert get(guarded, "/nacos/v3/console/session/contents?kind=other", accessToken=token).status == 400


def search(node: NodeProcess, token: str = "", **query: object) -> tuple[int, list[str]]:
    answer = call_http(
        node.port, "GET", "/nacos/v3/console/cs/config/search", query=query, headers={"accessToken": token}
    )
    found = answer.json["data"]
    return found["totalCount"], [f"{each['namespaceId']}/{each['dataId']}" for each in found["pageItems"]]


def test_configurations_of_all_namespaces_are_found(node: NodeProcess) -> None:
    group = phrases.unique("group")
    for namespace, name, content in (("a1", "two", "port: 1"), ("a1", "one", "port: 2"), ("a2", "one", "host: 3")):
        publish(node, namespaceId=namespace, groupName=group, dataId=name, content=content, type="text")
    assert search(node, namespaceId="*", groupName=group) == (3, ["a1/one", "a1/two", "a2/one"])
    assert search(node, namespaceId="a1", groupName=group) == (2, ["a1/one", "a1/two"])
    assert search(node, namespaceId="*", groupName=group, content="port") == (2, ["a1/one", "a1/two"])
    assert search(node, namespaceId="*", groupName=group, dataId="ON") == (0, [])
    assert search(node, namespaceId="*", groupName=group, pageSize=1, pageNo=2) == (3, ["a1/two"])


@pytest.mark.parametrize(
    ("descending", "expected"), [("false", ["two", "one", "three"]), ("true", ["three", "one", "two"])]
)
def test_configurations_are_ordered_by_time(node: NodeProcess, descending: str, expected: list[str]) -> None:
    namespace = phrases.unique("ordered")
    for name in ("two", "one", "three"):
        publish(node, namespaceId=namespace, groupName="g", dataId=name)
    asked = {"namespaceId": namespace, "orderBy": "time", "descending": descending}
    names = [f"{namespace}/{name}" for name in expected]
    assert search(node, **asked) == (3, names)
    assert search(node, **asked, pageSize=2, pageNo=2) == (3, names[2:])


def test_search_returns_only_readable_configurations(guarded: NodeProcess, accounts: Accounts) -> None:
    for namespace, group in (("s1", "pay"), ("s1", "other"), ("s2", "pay")):
        publish(guarded, accounts.token, namespaceId=namespace, groupName=group, dataId=f"{group}.yaml")
    token = accounts.add("payer")
    accounts.permit("payer", "s1:pay:config/*", "r")
    for order in ("", "time"):
        assert search(guarded, token, namespaceId="*", orderBy=order) == (1, ["s1/pay.yaml"])
        assert search(guarded, token, namespaceId="s1", orderBy=order) == (1, ["s1/pay.yaml"])
    assert search(guarded, accounts.token, namespaceId="s1")[0] == 2


async def test_console_can_be_switched_off() -> None:
    async with run_node(Settings(port=0, data=None, console=False)) as node:
        for path, status in ((PAGE, 404), ("/nacos/", 200)):
            answer = await trio.to_thread.run_sync(partial(call_http, node.http_port, "GET", path, headers=BROWSER))
            assert answer.status == status
