"""A server with authentication, whose namespace ``prod`` is not protected."""

import pytest

from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.reviews import PROTECTION, Team


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def team(server):
    team = Team(server.port)
    team.admin.do("DELETE", PROTECTION, namespaceId="prod")
    return team


@pytest.fixture
def admin(team):
    return team.admin
