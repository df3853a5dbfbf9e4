"""The console works wherever it is mounted: under a context path, and behind nginx with its usual settings."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

from console.conftest import new_page
from console.test_shell import log_in
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_until
from support.node_process import NodeProcess
from support.patience import PATIENCE_S
from support.ports import free_ports
from support.tools import need
from support.wire import phrases

NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{
    access_log off;
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    server {{
        listen 127.0.0.1:{port};
        # Browsers send this header only over HTTPS and to loopback addresses, so most proxies never get it.
        proxy_set_header Sec-Fetch-Site "";
        location /registry/ {{ proxy_pass http://{guarded}/nacos/; }}
        location /a/ui/ {{ proxy_pass http://{guarded}/nacos/; }}
        location /open/ {{ proxy_pass http://{node}/nacos/; }}
        location / {{
            proxy_pass http://{guarded}/nacos/;
            proxy_set_header Host $host;
            proxy_set_header Sec-Fetch-Site "";
        }}
    }}
}}
"""


@pytest.fixture(scope="module")
def proxy(node: NodeProcess, guarded: NodeProcess, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Start nginx, and return its address."""
    need("nginx")
    folder = tmp_path_factory.mktemp("nginx")
    (port,) = free_ports(1)
    (folder / "nginx.conf").write_text(NGINX.format(port=port, node=node.address, guarded=guarded.address))
    with subprocess.Popen(["nginx", "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"]) as process:
        try:
            wait_until((folder / "nginx.pid").exists, PATIENCE_S, lambda: "nginx does not listen")
            yield f"http://127.0.0.1:{port}"
        finally:
            process.terminate()


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    """Open a page. Afterwards, fail if it has asked for something that does not exist."""
    page = new_page(browser)
    missing: list[str] = []
    page.on("response", lambda answer: missing.append(answer.url) if answer.status == 404 else None)
    yield page
    page.context.close()
    assert missing == []


def create_service_and_follow_its_link(page: Page, mount: str) -> None:
    name = phrases.unique("orders")
    page.get_by_role("link", name="Services").click()
    page.get_by_role("button", name="New service").click()
    page.get_by_role("dialog").get_by_label("Name").fill(name)
    page.get_by_role("button", name="Save").click()
    link = f"{mount}/ui/service?group=DEFAULT_GROUP&name={name}"
    expect(page).to_have_url(link)
    for address in (link, link.replace("?", "/?")):
        page.goto(address)
        expect(page.get_by_role("heading", name=name)).to_be_visible()
        expect(page).to_have_url(link)
        check_icon(page)
    page.goto(f"{mount}/ui?namespace=dev")
    expect(page.get_by_role("heading", name="Configurations")).to_be_visible()
    expect(page).to_have_url(f"{mount}/ui/configs?namespace=dev")
    check_icon(page)


def check_icon(page: Page) -> None:
    """Load the icon as an ordinary browser does. The headless shell loads none by itself."""
    address = page.evaluate("new URL(document.querySelector('link[rel=icon]').getAttribute('href'), location).href")
    answer = page.request.get(address)
    assert (answer.status, answer.headers["content-type"]) == (200, "image/svg+xml")


@pytest.mark.parametrize("prefix", ["/registry", "", "/a/ui"])
def test_console_works_behind_nginx(proxy: str, page: Page, prefix: str) -> None:
    page.goto(proxy + prefix)
    expect(page).to_have_url(f"{proxy}{prefix}/ui/")
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    create_service_and_follow_its_link(page, proxy + prefix)


def test_token_is_not_sent_to_the_node_under_another_prefix(proxy: str, page: Page) -> None:
    page.goto(f"{proxy}/registry/ui/")
    log_in(page, "nacos", ADMINISTRATOR_PASSWORD)
    expect(page.get_by_role("heading", name="Overview")).to_be_visible()
    tokens: list[str | None] = []
    page.on(
        "request",
        lambda request: tokens.append(request.headers.get("accesstoken")) if "/open/" in request.url else None,
    )
    page.goto(f"{proxy}/open/ui/")
    create_service_and_follow_its_link(page, f"{proxy}/open")
    assert set(tokens) == {None}


@pytest.mark.parametrize("context_path", ["/tools/registry", ""])
def test_console_works_under_a_context_path(tmp_path: Path, page: Page, context_path: str) -> None:
    with NodeProcess(tmp_path, "--context-path", context_path or "/") as node:
        mount = f"http://{node.address}{context_path}"
        root = f"http://{node.address}"
        for start in (f"{root}/nacos", f"{root}/", f"{root}/index.html", f"{mount}/index.html#/login", mount):
            page.goto(start)
            expect(page.get_by_role("heading", name="Overview")).to_be_visible()
        create_service_and_follow_its_link(page, mount)
