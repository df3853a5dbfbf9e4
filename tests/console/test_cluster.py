"""The view of the cluster: members, leadership and charts."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from console.test_services import register
from support.cluster_process import ClusterProcess, wait_for_log
from support.patience import PATIENCE_S
from support.wire.client import call_http

if TYPE_CHECKING:
    from support.node_process import NodeProcess

WITHIN_MS = PATIENCE_S * 1000


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[ClusterProcess]:
    with ClusterProcess(tmp_path) as running:
        running.start()
        yield running


def test_single_node_shows_its_state_and_its_charts(node: NodeProcess, open_view: OpenView) -> None:
    page = open_view("cluster")
    expect(page.get_by_text("stands alone and works normally")).to_be_visible()
    expect(page.get_by_role("region", name=node.address, exact=True)).to_contain_text("Running")
    expect(page.get_by_role("button", name="Remove")).to_have_count(0)
    expect(page.get_by_role("region", name="Room for data")).to_contain_text("with a retention of 30 days")
    requests = page.get_by_role("table", name="Requests")
    expect(requests.get_by_role("columnheader", name="HTTP")).to_be_attached(timeout=WITHIN_MS)
    assert accessibility_errors(page) == []


def test_summary_claims_only_what_the_members_report(node: NodeProcess, open_view: OpenView) -> None:
    path = "/nacos/v3/console/core/cluster/overview"
    answer = call_http(node.port, "GET", path).json
    this = answer["data"]["members"][0] | {"stalls": 1, "instances": 1}
    other = this | {"nodeId": "b", "address": "b:8848", "isThis": False, "isLeader": False, "stalls": 2, "lag": 500}
    answer["data"] |= {"standsAlone": False, "members": [this, other]}
    page = open_view("locks")
    with page.route(f"**{path}", lambda route: route.fulfill(json=answer)):
        page.get_by_role("link", name="Cluster").click()
        expect(page.get_by_text("b:8848 has not applied the last 500 writes yet.")).to_be_visible()
        expect(page.get_by_text("members are running")).to_have_count(0)
        expect(page.get_by_text("1 pause in the last hour")).to_be_visible()
        expect(page.get_by_text("2 pauses in the last hour")).to_be_visible()
        expect(page.get_by_role("region", name="b:8848")).to_contain_text("Registered here1 instance")


def test_header_shows_a_missing_member_in_both_languages(cluster: ClusterProcess, open_view: OpenView) -> None:
    leader, lost = cluster.leader(), cluster.followers()[0]
    lost.kill()
    page = open_view("configs", leader)
    troubles = page.get_by_role("banner").get_by_role("region", name="Troubles")
    expect(troubles).to_contain_text(f"member {lost.address} does not answer", timeout=WITHIN_MS)
    expect(troubles.get_by_role("paragraph")).to_have_text(call_http(leader.port, "GET", "/health").json["problems"])
    assert accessibility_errors(page) == []
    page.get_by_role("button", name="切换到中文").click()
    expect(page.get_by_role("region", name="故障")).to_contain_text(f"成员 {lost.address} 没有响应")


def test_lost_majority_looks_worse_than_a_lost_member(cluster: ClusterProcess, open_view: OpenView) -> None:
    leader, (first, second) = cluster.leader(), cluster.followers()
    first.kill()
    page = open_view("cluster", leader)
    troubles = page.get_by_role("region", name="Troubles")
    expect(troubles).to_contain_text(f"member {first.address} does not answer")
    expect(troubles).not_to_contain_text("Outage")
    amber = troubles.evaluate("each => getComputedStyle(each).color")
    second.kill()
    expect(troubles.get_by_role("paragraph").first).to_contain_text("Outage")
    expect(troubles).not_to_have_css("color", amber)
    expect(page.get_by_text("This needs a majority of the members.")).to_have_count(3)
    expect(page.get_by_role("button", name=re.compile("Make leader|Remove"), disabled=False)).to_have_count(0)
    assert accessibility_errors(page) == []
    page.get_by_role("link", name="Overview").click()
    lines = page.get_by_role("region", name="Troubles of the cluster").get_by_role("listitem")
    expect(lines.first).to_contain_text("Outage")
    expect(lines.first).not_to_have_css("color", amber)
    expect(lines.filter(has_text=f"member {first.address} does not answer")).to_have_css("color", amber)
    assert accessibility_errors(page) == []


def test_missing_member_is_on_the_overview_and_the_service(cluster: ClusterProcess, open_view: OpenView) -> None:
    leader, lost = cluster.leader(), cluster.followers()[0]
    register(leader, "public", "orders", "10.0.0.1")
    lost.kill()
    page = open_view("", leader)
    trouble = page.get_by_text(f"member {lost.address} does not answer")
    expect(trouble).to_have_count(1, timeout=WITHIN_MS)
    expect(page.get_by_role("region", name="Services in trouble")).to_contain_text(f"no report from {lost.address}")
    expect(page.get_by_text("All is well")).to_have_count(0)
    assert accessibility_errors(page) == []
    trouble.click()
    expect(page.get_by_role("region", name=lost.address, exact=True)).to_be_visible()
    for tab in ("timeline", "map"):
        page.goto(f"http://{leader.address}/nacos/ui/service?name=orders&tab={tab}")
        expect(page.get_by_text(f"The part of {lost.address} is missing")).to_be_visible()


def test_header_shows_commands_as_code_and_names_the_member(open_view: OpenView) -> None:
    short = {"kind": "memory_short", "text": "the memory of member b:8848 is short", "members": ["b:8848"]}
    paused = {"kind": "copy_paused", "text": "run `nacos-core cluster resume`", "members": []}
    answer = {"code": 0, "message": "success", "data": [each | {"origin": ""} for each in (short, paused)]}
    page = open_view("locks")
    with page.route("**/nacos/v3/console/health/troubles", lambda route: route.fulfill(json=answer)):
        page.reload()
        commands = page.get_by_role("banner").get_by_role("code")
        expect(commands).to_have_text("nacos-core cluster resume")
        page.get_by_role("button", name="切换到中文").click()
        expect(page.get_by_title(short["text"])).to_contain_text("成员 b:8848 的内存上限")
        expect(commands).to_have_text("nacos-core cluster resume")
        expect(page.get_by_role("banner")).not_to_contain_text("`")


def test_leadership_is_handed_over_and_a_member_is_removed(cluster: ClusterProcess, open_view: OpenView) -> None:
    leader, follower = cluster.leader(), cluster.followers()[0]
    page = open_view("cluster", follower)
    member = page.get_by_role("region", name=follower.address, exact=True)
    member.get_by_role("button", name="Make leader").click()
    page.get_by_role("dialog").get_by_role("button", name="Make leader").click()
    expect(member.get_by_text("Leader", exact=True)).to_be_visible(timeout=WITHIN_MS)
    assert cluster.leader(but_not=[leader]) is follower
    assert accessibility_errors(page) == []

    member = page.get_by_role("region", name=leader.address, exact=True)
    member.get_by_role("button", name="Remove").click()
    page.get_by_label(f"Type {leader.address} to confirm").fill(leader.address)
    page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    expect(member).to_have_count(0, timeout=WITHIN_MS)
    wait_for_log(leader, "this node was removed from its cluster")


@pytest.fixture
def sites(tmp_path: Path) -> Iterator[ClusterProcess]:
    """The first node is the primary site `b`, and the second one the standby `a`."""
    with ClusterProcess(tmp_path, count=2) as running:
        primary, standby = running.nodes
        primary.arguments = ["--site", "b"]
        standby.arguments = ["--site", "a", "--standby", "--join", primary.address]
        running.start()
        yield running


def test_members_are_shown_in_their_sites(sites: ClusterProcess, open_view: OpenView) -> None:
    primary, standby = sites.nodes
    page = open_view("cluster", standby)
    shown = page.get_by_role("region", name="Site ")
    expect(shown).to_contain_text([f"Site bPrimary{primary.address}", f"Site aStandby{standby.address}"])
    expect(shown.last).to_contain_text("Lag0 entries, 0 s", timeout=WITHIN_MS)
    expect(page.get_by_text("Without a vote")).to_have_count(0)
    assert accessibility_errors(page) == []

    editor = open_view("namespaces?edit=*", standby)
    editor.get_by_role("dialog").get_by_label("Name").fill("from-standby")
    editor.keyboard.press("Enter")
    expect(editor.get_by_role("link", name="from-standby")).to_be_visible()

    primary.kill()
    expect(shown.last).to_contain_text("Lagcut off for", timeout=WITHIN_MS)
    editor.get_by_role("link", name="Overview").click()
    expect(editor.get_by_role("region", name="Troubles of the cluster")).to_contain_text("Outage")
    expect(editor.get_by_text("All is well")).to_have_count(0)
    expect(page.get_by_role("button", name="Remove", disabled=False)).to_have_count(0)
    page.get_by_role("button", name="切换到中文").click()
    expect(page.get_by_role("region", name="站点 a")).to_contain_text("落后已断开")


@pytest.mark.parametrize(
    ("changes", "notice"),
    [
        ({"lags": [{"nodeId": "s", "address": "s:1", "entries": None, "seconds": None}]}, "lack recent changes: s:1"),
        ({"lags": [{"nodeId": "s", "address": "s:1", "entries": 7, "seconds": 3.0}]}, "lack recent changes: s:1"),
        ({"isPromoting": True}, "The promotion of a site is under way."),
        (None, "It is unknown which site is the primary"),
    ],
)
def test_doubt_about_the_standby_is_not_shown_as_well(
    node: NodeProcess, open_view: OpenView, changes: dict[str, object] | None, notice: str
) -> None:
    path = "/nacos/v3/console/core/cluster"
    overview = call_http(node.port, "GET", f"{path}/overview").json
    this = overview["data"]["members"][0] | {"site": "a"}
    other = this | {"nodeId": "s", "address": "s:1", "site": "b", "part": "learner", "isThis": False, "isLeader": False}
    overview["data"] |= {"standsAlone": False, "members": [this, other]}
    found = {"primary": "a", "standby": "b", "own": "a", "isPromoting": False, "lags": []} | (changes or {})
    answer = {"status": 500, "body": "failed"} if changes is None else {"json": overview | {"data": found}}
    page = open_view("locks")
    with (
        page.route(f"**{path}/overview", lambda route: route.fulfill(json=overview)),
        page.route(f"**{path}/sites", lambda route: route.fulfill(**answer)),
    ):
        page.get_by_role("link", name="Cluster").click()
        expect(page.get_by_text(notice)).to_be_visible()
        expect(page.get_by_text("members are running")).to_have_count(0)
        expect(page.get_by_text("Without a vote")).to_have_count(0)
