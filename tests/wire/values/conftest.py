"""A server with authentication, whose namespace ``prod`` is not protected."""

import pytest

import nacos_core.testing
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import PROTECTION, Team
from wire.review.test_review import port_of


@pytest.fixture
def server():
    with nacos_core.testing.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server):
    team = Team(port_of(server))
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    return team


@pytest.fixture
def admin(team):
    return team.admin
