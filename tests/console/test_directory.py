"""Logins to the web console with the users of an LDAP directory."""

import pytest
from playwright.sync_api import expect

from console.test_review import log_in
from features.accounts.process import test_ldap
from features.accounts.process.test_ldap import ENVIRONMENT, directory, options
from support.node_process import NodeProcess
from support.ports import free_ports

pytestmark = test_ldap.pytestmark


@pytest.fixture
def ldap_node(tmp_path):
    address = f"ldap://127.0.0.1:{free_ports(1)[0]}"
    with (
        directory(tmp_path, address),
        NodeProcess(tmp_path / "node", *options(address), environment=ENVIRONMENT) as node,
    ):
        yield node


def test_role_of_a_group_gets_a_permission_that_its_user_then_has(ldap_node, open_view) -> None:
    page = open_view("roles?name=develops", ldap_node)
    log_in(page, "ann", "wrong")
    expect(page.get_by_text("User or password is wrong.")).to_be_visible()
    log_in(page, "ann", "of-ann")
    card = page.get_by_role("region", name="Role develops")
    expect(card).to_contain_text("Groups of the sign-indevelopers")
    expect(page.get_by_role("link", name="Your password")).to_have_count(0)
    card.get_by_role("button", name="Grant permission").click()
    page.get_by_role("dialog").get_by_role("button", name="Grant permission").click()
    expect(card).to_contain_text("Read everything in public")

    page.get_by_role("button", name="Log out ldap ann").click()
    log_in(page, "dora", "of-dora")
    expect(page.get_by_text("You lack the permission for this page")).to_be_visible()
    page.get_by_role("link", name="Overview").click()
    expect(page.get_by_text("All is well in what you may read")).to_be_visible()
