"""Sign-in to the web console with an OpenID Connect provider."""

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Browser, Page, expect

from console.browser import new_context
from console.conftest import accessibility_errors
from support.oidc import IS_MISSING, WHY_MISSING, run_node
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

pytestmark = pytest.mark.skipif(IS_MISSING, reason=WHY_MISSING)


@pytest.fixture(scope="module")
def federated(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with run_node(tmp_path_factory.mktemp("federated")) as running:
        yield running


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    """Open a page that trusts the certificate of the provider."""
    context = new_context(browser, ignore_https_errors=True)
    context.set_default_timeout(PATIENCE_S * 1000)
    yield context.new_page()
    context.close()


def sign_in(page: Page, node: NodeProcess, user: str) -> None:
    page.goto(f"http://localhost:{node.port}/nacos/ui/audit?user=ann")
    button = page.get_by_role("link", name="Sign in with your organization")
    expect(button).to_be_visible()
    assert accessibility_errors(page) == []
    button.press("Enter")
    page.locator("input[name=login]").fill(user)
    page.locator("input[name=password]").fill("any")
    page.locator("button[type=submit]").click()
    page.get_by_role("button", name="Continue").click()


def test_user_signs_in_and_returns_to_the_same_view(federated: NodeProcess, page: Page) -> None:
    sign_in(page, federated, "ann.admins")
    expect(page.get_by_role("heading", name="Audit log")).to_be_visible()
    expect(page).to_have_url(re.compile(r"/nacos/ui/audit\?user=ann$"))
    expect(page.get_by_role("button", name="Log out oidc ann")).to_be_visible()
    expect(page.get_by_role("link", name="Your password")).to_have_count(0)
    page.get_by_role("link", name="Roles").click()
    expect(page.get_by_role("region", name="Role ROLE_ADMIN")).to_contain_text("Groups of the sign-inadmins")


def test_user_without_a_mapped_group_learns_why(federated: NodeProcess, page: Page) -> None:
    sign_in(page, federated, "eve.others")
    expect(page.get_by_role("alert")).to_contain_text("your groups have no access")
    assert accessibility_errors(page) == []
