"""Where a server stores a change of keys as a whole content, nothing lets that revert another key."""

from datetime import datetime, timedelta

import pytest

from nacos_core import ConfigRefused
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD


@pytest.fixture
def client():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as server, server.client() as connected:
        connected.config.set("a.yaml", "x: 1\ny: 1\n")
        yield connected


@pytest.fixture
def without_routes(monkeypatch):
    """Let the client edit contents by itself, as at a server before 0.6.0."""
    monkeypatch.setattr("nacos_core.client.administration.keys._PATH", "/nacos/v3/admin/cs/absent")


def after(hours):
    return datetime.now() + timedelta(hours=hours)


@pytest.mark.usefixtures("without_routes")
@pytest.mark.parametrize("value", [1, 2])
def test_older_server_gets_no_key_behind_a_schedule(client, value):
    first = client.keys.set("a.yaml", "x", 2, at=after(2))
    why = f"{first.id} changes a.yaml first, and this server cannot"
    with pytest.raises(ConfigRefused, match=why):
        client.keys.set("a.yaml", "y", value, at=after(3))
    client.config.set("b.yaml", "x: 1\n")
    other = client.keys.set("b.yaml", "x", 2, at=after(3))
    with pytest.raises(ConfigRefused, match=why):
        client.keys.set("a.yaml", "y", value, request=other)  # it gets the time of that request
    assert client.keys.set("a.yaml", "y", 2, at=after(1), dry_run=True).state == "checked"


@pytest.mark.usefixtures("without_routes")
def test_older_server_gets_no_second_key_for_a_request(client):
    first = client.keys.set("a.yaml", "x", 2, at=after(1))
    with pytest.raises(ConfigRefused, match=f"{first.id} changes a.yaml already"):
        client.keys.set("a.yaml", "y", 2, at=after(1), request=first)
    client.config.set("b.yaml", "x: 1\n")
    assert client.keys.set("b.yaml", "x", 2, at=after(1), request=first).id == first.id
