"""Sign-in with a real OpenID Connect provider."""

import re
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import httpx
import pytest

from support.accounts import Accounts
from support.node_process import NodeProcess
from support.oidc import CERTIFICATE, ENVIRONMENT, IS_MISSING, OIDC, OTHER_PREFIXES, WHY_MISSING, run_node
from support.patience import PATIENCE_S

pytestmark = [pytest.mark.external, pytest.mark.skipif(IS_MISSING, reason=WHY_MISSING)]

FAILED = "../../../ui/#sign-in-failed"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with run_node(tmp_path_factory.mktemp("oidc")) as running:
        yield running


@pytest.fixture
def browser(node: NodeProcess) -> Iterator[httpx.Client]:
    tls = ssl.create_default_context(cafile=str(CERTIFICATE))
    with httpx.Client(base_url=f"http://localhost:{node.port}", verify=tls, timeout=PATIENCE_S) as client:
        yield client


def answer_provider(browser: httpx.Client, response: httpx.Response, user: str) -> httpx.Response:
    """Follow all redirects, and log in at the provider. Return its redirect to the callback."""
    for _ in range(12):
        if response.is_redirect:
            target = response.headers["location"]
            if "/v3/auth/oidc/callback" in target:
                return response
            response = browser.get(response.url.join(target))
        else:
            prompt = re.findall(r'name="prompt" value="(\w+)"', response.text)
            (action,) = re.findall(r'action="([^"]+)"', response.text)
            form = {"prompt": prompt[0], "login": user, "password": "any"}
            response = browser.post(response.url.join(action), data=form)
    raise AssertionError(f"the provider does not finish: {response.text[:2000]}")


def sign_in(browser: httpx.Client, user: str, page: str = "/nacos/ui/") -> httpx.Response:
    """Sign in at the provider, and return the response of the callback."""
    started = browser.get(f"{OIDC}/login", params={"page": page})
    return browser.get(answer_provider(browser, started, user).headers["location"])


def get(browser: httpx.Client, path: str, token: str) -> httpx.Response:
    return browser.get(path, headers={"accessToken": token})


def test_groups_of_the_provider_decide_the_permissions(node: NodeProcess, browser: httpx.Client) -> None:
    accounts = Accounts(node.port)
    assert browser.get(f"{OIDC}/config").json()["data"] == {"oidc": True}
    finished = sign_in(browser, "dora.developers.others", "/nacos/ui/configs?namespace=dev")
    assert finished.headers["location"] == "/nacos/ui/configs?namespace=dev#signed-in"
    login: dict[str, Any] = browser.post(f"{OIDC}/token").json()
    token = login["accessToken"]
    assert (login["username"], login["globalAdmin"]) == ("oidc dora", False)
    assert browser.post(f"{OIDC}/token").status_code == 403, "the token is handed out once"
    query = "/nacos/v3/console/cs/config/list?pageNo=1&pageSize=9&namespaceId=dev"
    assert get(browser, query, token).status_code == 403, "the role has no permissions yet"
    accounts.do("POST", "permission", role="develops", resource="dev:*:*", action="rw")
    assert get(browser, query, token).status_code == 200
    form = {"dataId": "a", "groupName": "G", "namespaceId": "dev", "content": "1"}
    changed = browser.post("/nacos/v3/console/cs/config", data=form, headers={"accessToken": token})
    assert changed.status_code == 200
    (entry,) = accounts.do("GET", "audit/list", action="config.publish")["entries"]
    assert entry["user"] == "oidc dora"


def test_administrators_may_come_from_the_provider(browser: httpx.Client) -> None:
    sign_in(browser, "ann.admins")
    login = browser.post(f"{OIDC}/token").json()
    assert login["globalAdmin"] is True
    assert get(browser, "/nacos/v3/auth/user/list", login["accessToken"]).status_code == 200


def test_user_without_a_mapped_group_gets_no_access(node: NodeProcess, browser: httpx.Client) -> None:
    finished = sign_in(browser, "eve.others.ROLE_ADMIN")
    assert finished.headers["location"] == "/nacos/ui/#no-access"
    assert browser.post(f"{OIDC}/token").status_code == 403
    assert "oidc eve has none of the groups in --group-roles" in node.errors


def test_answer_for_another_browser_or_attempt_is_refused(node: NodeProcess, browser: httpx.Client) -> None:
    started = browser.get(f"{OIDC}/login")
    sent = parse_qs(urlsplit(started.headers["location"]).query)
    assert sent["code_challenge_method"] == ["S256"]
    assert {"state", "nonce", "code_challenge"} <= set(sent)
    callback = answer_provider(browser, started, "ann.admins").headers["location"]
    forged = callback.replace(sent["state"][0], "another-state")
    cookie = {"Cookie": f"nacos_core_sign_in={browser.cookies['nacos_core_sign_in']}"}
    assert httpx.get(forged, headers=cookie, timeout=PATIENCE_S).headers["location"] == FAILED
    with httpx.Client(timeout=PATIENCE_S) as other:
        assert other.get(callback).headers["location"] == FAILED
        other.get(f"http://localhost:{node.port}{OIDC}/login")
        assert other.get(callback).headers["location"] == FAILED, "the state is another one"
    assert browser.get(callback).headers["location"] == "/nacos/ui/#signed-in"
    assert browser.get(callback).headers["location"] == FAILED, "an answer is used once"


def test_page_to_return_to_is_one_of_the_console(browser: httpx.Client) -> None:
    for page in ("https://evil.example/", "//evil.example/nacos/ui/", "/nacos/ui/\\evil.example", "/nacos/ui/\r\nX: 1"):
        assert sign_in(browser, "ann.admins", page).headers["location"] == "/nacos/ui/#signed-in"


def test_provider_with_an_untrusted_certificate_is_refused(node: NodeProcess, tmp_path: Path) -> None:
    arguments = list(node.arguments)
    at = arguments.index("--oidc-ca-file")
    with NodeProcess(tmp_path, *arguments[:at], *arguments[at + 2 :], environment=ENVIRONMENT) as strict:
        answer = httpx.get(f"http://localhost:{strict.port}{OIDC}/login", timeout=PATIENCE_S)
        assert answer.headers["location"] == "/nacos/ui/#sign-in-failed"
        assert "CERTIFICATE_VERIFY_FAILED" in strict.errors


def test_login_does_not_gain_roles_of_another_with_the_same_name(browser: httpx.Client) -> None:
    users, tokens = "/nacos/v3/auth/user/list", []
    for account, status in (("sam.developers", 403), ("sam.admins", 200)):
        browser.cookies.clear()
        sign_in(browser, account)
        tokens.append(browser.post(f"{OIDC}/token").json()["accessToken"])
        assert get(browser, users, tokens[-1]).status_code == status
    assert [get(browser, users, token).status_code for token in tokens] == [403, 200]


class Proxy(httpx.HTTPTransport):
    """Shows /nacos of a node under another prefix, and nothing else of it. Responses pass unchanged."""

    def __init__(self, port: int, prefix: str) -> None:
        super().__init__(verify=ssl.create_default_context(cafile=str(CERTIFICATE)))
        self.port = port
        self.prefix = prefix

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        url = request.url
        if url.port == self.port:
            assert url.path.startswith(f"{self.prefix}/v3/")
            url = url.copy_with(path="/nacos" + url.path.removeprefix(self.prefix))
        return super().handle_request(
            httpx.Request(
                request.method, url, headers=request.headers, stream=request.stream, extensions=request.extensions
            )
        )


@pytest.mark.parametrize("prefix", OTHER_PREFIXES)
def test_sign_in_works_behind_a_proxy_with_a_prefix(node: NodeProcess, prefix: str) -> None:
    base, page = f"http://localhost:{node.port}{prefix}", f"{prefix}/ui/services?namespace=dev"
    with httpx.Client(transport=Proxy(node.port, prefix), timeout=PATIENCE_S) as browser:
        started = browser.get(f"{base}/v3/auth/oidc/login", params={"page": page})
        callback = answer_provider(browser, started, "ann.admins").headers["location"]
        assert browser.get(callback).headers["location"] == f"{page}#signed-in"
        assert browser.post(f"{base}/v3/auth/oidc/token").json()["username"] == "oidc ann"
        assert httpx.URL(callback).join(browser.get(callback).headers["location"]) == f"{base}/ui/#sign-in-failed"
