"""The command for webhooks against a real node with authentication."""

import json
import ssl
import subprocess

import pytest
from standardwebhooks import Webhook

from nacos_core import cli
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import wait_for_log, wait_published, wait_until
from support.forks import run_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S
from support.reviews import KEY, Team, id_of
from support.webhook_receiver import Receiver
from support.wire.client import call_http

PATH = "/nacos/v3/admin/core/webhook"


@pytest.mark.thorough
def test_webhook_is_managed_audited_and_checked_again_after_a_restart(start_node) -> None:
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    node = start_node("--auth", "on", "--webhook-networks", "127.0.0.1/32", environment=environment)

    def run(*words: str) -> subprocess.CompletedProcess:
        return run_command([*words, "--server", node.address], node.folder, clean_environment() | environment)

    with Receiver() as receiver:
        secret = run("webhook", "add", "ci", receiver.url, "--events", "config").stdout.strip()
        assert run("webhook", "test", "ci").stdout == "delivered to ci\n"
        accounts = Accounts(node.port)
        headers = {"accessToken": accounts.add("writer", public="rw")}
        for method in ("POST", "PUT", "DELETE"):
            assert call_http(node.port, method, PATH, {"name": "ci", "url": receiver.url}, None, headers).status == 403
        audited = json.dumps(accounts.do("GET", "audit/list", object="webhook"))
        assert "webhook.add" in audited
        assert "t0ken" not in audited

        node.end()
        node.arguments[-1] = "10.0.0.0/8"
        node.start()
        form = {"dataId": "a", "groupName": "G", "content": "x", "changeMessage": "why"}
        assert call_http(node.port, "POST", "/nacos/v3/admin/cs/config", None, form, headers).status == 200
        wait_for_log(node, "--webhook-networks does not allow 127.0.0.1")
        assert len(receiver.received) == 1

        node.kill()
        node.arguments[-1] = "127.0.0.1/32"
        node.start()
        request = receiver.wait(2)[1]
        summary = Webhook(secret).verify(request.body, request.headers)["data"]["summary"]
        assert summary == "Configuration G/a in public was created by writer: why"
    assert f"http://127.0.0.1:{receiver.port}/…" in run("webhook", "list").stdout
    assert [run("webhook", "remove", "ci").returncode for _ in range(2)] == [0, 1]


def test_review_and_rollout_reach_a_receiver_with_a_private_certificate(start_node, tmp_path) -> None:
    assert cli.main(["tls", "init", "localhost", "--folder", str(tmp_path)]) == 0
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(tmp_path / "localhost.pem", tmp_path / "localhost-key.pem")
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    node = start_node("--auth", "on", "--webhook-networks", "127.0.0.1/32", environment=environment)
    team = Team(node.port)
    with Receiver(tls) as receiver:
        url = f"https://localhost:{receiver.port}/t0ken"
        secret = team.admin.do("POST", PATH, name="ci", url=url, events="review,rollout")["secret"]
        assert "TLS has failed" in team.admin.do("POST", f"{PATH}/test", name="ci")["error"]
        assert team.bob.approve(team.ann.request("threads: 1\npassword: hunter2")).status == 200
        team.force("threads: 1\npassword: hunter3")
        rollout = "/nacos/v3/admin/cs/rollout"
        id = id_of(
            team.ann.ask(
                "POST", rollout, **KEY, content="password: hunter4", force="true", review="open", changeMessage="x"
            )
        )
        assert team.bob.approve(id).status == 200
        team.ann.do("POST", f"{rollout}/abort", **KEY)
        assert receiver.received == []

        node.kill()
        node.environment["SSL_CERT_FILE"] = str(tmp_path / "ca.pem")
        node.start()
        requests = receiver.wait(6)
    events = [Webhook(secret).verify(each.body, each.headers) for each in requests]
    assert [(each["type"], each["data"]["state"]) for each in events] == [
        ("review.requested", "open"),
        ("review.decided", "applied"),
        ("review.decided", "overridden"),
        ("review.requested", "open"),
        ("review.decided", "applied"),
        ("rollout.ended", "aborted"),
    ]
    assert not [each for each in ("hunter", "t0ken", secret, "Traceback") if each in f"{events} {node.errors}"]


@pytest.mark.thorough
def test_waiting_events_survive_a_restore(start_node, tmp_path, capsys) -> None:
    options = ("--webhook-networks", "127.0.0.1/32")
    node = start_node(*options)
    with Receiver() as receiver:
        receiver.status = 503
        assert call_http(node.port, "POST", PATH, {"name": "ci", "url": receiver.url}).status == 200
        wait_published(node, "before", "x")
        refused = receiver.wait(1)[0]
        assert cli.main(["backup", str(tmp_path / "backup"), "--server", node.address]) == 0
        node.kill()
        receiver.status = 200
        assert cli.main(["restore", str(tmp_path / "backup"), "--data", str(tmp_path / "copy" / "data")]) == 0
        assert "webhook ci" in capsys.readouterr().out
        copy = start_node(*options, name="copy")
        wait_published(copy, "after", "x")
        assert "copy_paused" in str(call_http(copy.port, "GET", "/nacos/v3/console/health/troubles").json)
        assert cli.main(["cluster", "resume", "--server", copy.address]) == 0
        wait_until(lambda: len(receiver.accepted("config.changed")) == 2, PATIENCE_S, lambda: str(receiver.received))
    assert [each["dataId"] for each in receiver.accepted("config.changed")] == ["before", "after"]
    assert receiver.received[-2].headers["webhook-id"] == refused.headers["webhook-id"]
