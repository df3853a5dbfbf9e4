"""The page of a service in a cluster with two sites."""

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from support.cluster_process import ClusterProcess, wait_ready
from support.discovery_clients import SERVICE, Provider, listed
from support.patience import PATIENCE_S
from support.ports import free_ports

if TYPE_CHECKING:
    from support.node_process import NodeProcess


@pytest.fixture
def sites(tmp_path: Path) -> Iterator[list[NodeProcess]]:
    """Return the only members of the primary site "east" and of the standby "west"."""
    with ClusterProcess(tmp_path, count=1) as cluster:
        (a,) = cluster.nodes
        a.arguments += ["--site", "east"]
        cluster.start()
        b = cluster.make_node(*free_ports(1), "--site", "west", "--standby", "--join", a.address)
        cluster.nodes.append(b)
        b.launch()
        wait_ready(b)
        yield cluster.nodes


def test_page_shows_sites_sets_a_minimum_and_removes_a_lost_one(sites: list[NodeProcess], open_view: OpenView) -> None:
    a, b = sites
    with Provider("10.0.0.1", [a]), Provider("10.0.0.2", [b]):
        page = open_view("services", a)
        page.get_by_role("button", name="Nearest first: off").click()
        page.get_by_label("Minimum of serving instances").fill("1")
        assert accessibility_errors(page) == []
        page.get_by_role("button", name="Save").click()
        expect(page.get_by_role("button", name="Nearest first: at least 1")).to_be_visible()
        assert listed(a) == ["10.0.0.1"]

        page.get_by_role("link", name=SERVICE).click()
        expect(page.get_by_role("button", name="Nearest first: at least 1")).to_be_visible()
        row = page.get_by_role("row").filter(has_text="10.0.0.2:80")
        expect(row).to_contain_text("west")
        b.kill()
        expect(row).to_contain_text("Unreachable", timeout=PATIENCE_S * 1000)
        expect(page.get_by_text("1 of 2 serving")).to_be_visible()
        page.get_by_role("link", name="10.0.0.2:80").click()
        expect(page.get_by_text("Its site does not answer.")).to_be_visible(timeout=PATIENCE_S * 1000)
        page.get_by_role("button", name="Remove").click()
        page.get_by_role("dialog", name="Remove 10.0.0.2:80?").get_by_role("button", name="Remove").click()
        expect(row).to_have_count(0)
