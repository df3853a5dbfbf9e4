"""A plain value with a password is masked wherever it is listed, and no copy stores the mask."""

import pytest

from support import stopped
from support.commands import Commands
from support.patience import PATIENCE_S
from support.wire.client import call_http

URL = "redis://:horse-7@cache:6379"
COMMIT = "3f786850e387550fdab836ed7e6dc881de23001b"


@pytest.fixture
def server():
    with stopped.server() as running, running.client(request_timeout_seconds=PATIENCE_S) as client:
        client.values.set("redis.url", URL, force=["plain-secret"])
        client.values.set("image.tag", COMMIT)
        client.config.set("a.yaml", "url: ${{ redis.url }}\n", values=True)
        yield running


def test_commands_mask_the_password_unless_asked(server):
    commands = Commands(server.address)
    for words in ("list", "list --json", "show redis.url", "history redis.url"):
        assert "horse" not in commands.ok("value", *words.split())
    assert commands.ok("value", "get", "image.tag").strip() == COMMIT
    refused = commands.run("value", "get", "redis.url")
    assert (refused.code, refused.out) == (1, "")
    assert commands.ok("value", "get", "redis.url", "--reveal").strip() == URL
    assert URL in commands.ok("config", "get", "a.yaml")


def test_export_has_the_text_and_its_plan_is_empty(server, tmp_path):
    commands = Commands(server.address)
    commands.ok("config", "export", "--folder", str(tmp_path), "--reveal")
    assert [file.name for file in tmp_path.rglob("*.y*ml") if URL in file.read_text()] == ["values.yaml"]
    commands.ok("config", "plan", str(tmp_path), "--exit-code")


def test_commands_of_the_last_release_get_no_mask_to_export(server):
    headers = {"User-Agent": "nacos-core/0.8.0"}
    assert URL in call_http(server.port, "GET", "/nacos/v3/admin/cs/value/list", headers=headers).text
