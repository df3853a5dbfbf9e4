"""Pages of other sites in a real browser, whose own resolver sends the names of this test to loopback."""

import pytest

from console.browser import CHROMIUM, QUIET
from support.cluster_process import is_published, publish
from support.node_process import NodeProcess
from support.ports import free_ports
from support.wire import phrases

CONFIG = f"{phrases.V1_CONFIG}?dataId=db&group={phrases.GROUP}"
BACKUP = "/nacos/v3/admin/core/backup"
READ = "async ([path, options]) => { const it = await fetch(path, options); return [it.status, await it.text()]; }"
EMBED = """([src, referrerPolicy]) =>
    document.body.append(Object.assign(document.createElement("iframe"), { referrerPolicy, src }))"""
DISGUISE = {"Accept-Language": "", "Sec-Fetch-Mode": "cors", "User-Agent": "Java", "X-Nacos-Console": "1"}


@pytest.fixture(scope="module")
def own_node(tmp_path_factory):
    (port,) = free_ports(1)
    node = NodeProcess(tmp_path_factory.mktemp("pages"), "--allowed-origins", f"http://ours.example:{port}")
    node.port = port
    with node:
        assert is_published(publish(node, "db", "hunter2"))
        yield node


@pytest.fixture(scope="module", params=["desktop", "headless"])
def visit(browser, own_node, request):
    """Return a function that gives a page the origin that it has after DNS rebinding."""
    rules = ["--host-resolver-rules=MAP *.example 127.0.0.1, MAP nacos.internal 127.0.0.1", "--no-proxy-server"]
    # The headless shell sends no language by default. As a desktop browser, only its language gives it away.
    kind = ["--accept-lang=en", "--user-agent=Mozilla/5.0"] if request.param == "desktop" else []
    own = browser.browser_type.launch(executable_path=CHROMIUM, args=[*QUIET, *rules, *kind])
    page = own.new_page()

    def open_under(name):
        page.goto(f"http://{name}:{own_node.port}/health")
        return page

    yield open_under
    own.close()


@pytest.mark.parametrize("options", [{}, {"mode": "no-cors"}, {"referrerPolicy": "no-referrer", "headers": DISGUISE}])
def test_rebound_page_reads_nothing(visit, own_node, options):
    page = visit("page.example")
    for path in (CONFIG, BACKUP):
        status, text = page.evaluate(READ, [path, options])
        assert (status, f"--allowed-origins http://page.example:{own_node.port}" in text) == (403, True)


@pytest.mark.parametrize("name", ["localhost", "nacos.internal", "ours.example"])
def test_local_and_allowed_names_are_served(visit, name):
    page = visit(name)
    assert page.evaluate(READ, [CONFIG, {}]) == [200, "hunter2"]
    assert page.evaluate(READ, [BACKUP, {}])[0] == 200


@pytest.mark.parametrize("policy", ["origin", "no-referrer"])
def test_frame_in_another_site_causes_no_effect(visit, own_node, policy):
    page, url = (
        visit("page.example"),
        f"http://nacos.internal:{own_node.port}/nacos/v2/core/loader/reloadCurrent?count=0",
    )
    with page.expect_response(url) as seen:
        page.evaluate(EMBED, [url, policy])
    assert seen.value.status == 403
