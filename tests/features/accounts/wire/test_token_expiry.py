"""A token in use does not expire unannounced, and expired ones block no new one."""

import time

import pytest

from nacos_core.features.accounts import access_tokens
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.reviews import User

DAY_S = 86_400
METRICS = "/nacos/actuator/prometheus"


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


def create(server, name, days):
    expires = str(int(time.time() + days * DAY_S) * 1000)
    return User(server.port, Accounts(server.port).do("POST", "token", name=name, expires=expires)["accessToken"])


def troubles(server):
    found = User(server.port, "").do("GET", "/nacos/v3/console/health/troubles")
    return [each["text"].partition(":")[0] for each in found]


def test_token_in_use_is_announced_until_it_is_removed(server):
    create(server, "unused", 1)
    scraper = create(server, "scraper", 90.5)
    assert 'nacos_core_token_days_left{token="scraper"} 90.' in scraper.ask("GET", METRICS).text
    assert troubles(server) == []
    server.advance(seconds=80 * DAY_S)
    assert troubles(server) == ["an access token that is in use expires within 14 days"]
    server.advance(seconds=11 * DAY_S)
    assert troubles(server) == []
    assert scraper.ask("GET", METRICS).status in (401, 403)
    assert troubles(server) == ["an access token that is in use has expired"]
    Accounts(server.port).do("DELETE", "token", name="scraper")
    assert troubles(server) == []


def test_expired_token_gives_its_place_to_a_new_one(server, monkeypatch):
    monkeypatch.setattr(access_tokens, "ACCESS_TOKENS_COUNT_MAX", 2)
    create(server, "long", 90)
    create(server, "short", 1)
    server.advance(seconds=2 * DAY_S)
    create(server, "new", 90)
    assert [each["name"] for each in Accounts(server.port).do("GET", "token/list")["pageItems"]] == ["long", "new"]
