"""Named secrets are hidden in the reasons that clients report, and reporters cannot test guesses with that."""

import html
import json
from urllib.parse import quote

import pytest

from features.changes.review.wire.test_review import in_node
from features.values.wire.test_templates import md5
from features.values.wire.test_values import add_user
from nacos_core.features.config.reports import ClientReports
from support.reviews import KEY
from support.values import done, publish_template, roll_out, served, set_value
from support.wire.client import GrpcConnection

SECRET = "p@ss \"w\\örd' <1>&more"


@pytest.fixture(autouse=True)
def template(admin):
    done(set_value(admin, "pw", "Earlier-1", secret="true"))
    done(set_value(admin, "pw", SECRET))
    done(publish_template(admin, "password: ${{ pw }}\n"))


@pytest.fixture
def report(server, admin):
    """Return a function that rejects the served version, and returns the stored reason."""

    def send(user, reason, content=None):
        fields = {"md5": md5(content or served(admin)), "outcome": "rejected", "reason": reason}
        done(user.ask("POST", "/nacos/v3/client/cs/config/report", **KEY, **fields))
        return read_reason(server)

    return send


def read_reason(server):
    return in_node(server, lambda node: node._context.own(ClientReports).find(tuple(KEY.values())))[-1].reason


def test_secret_is_hidden_in_every_spelling(team, report):
    client = add_user(team, "app", ("prod:G:config/a.yaml", "r"))
    escaped = json.dumps(SECRET)[1:-1]
    spellings = [SECRET, escaped, repr(escaped)[1:-1], quote(SECRET), html.escape(SECRET), SECRET.replace("'", "''")]
    for text in (*spellings, "Earlier-1", SECRET[:15]):
        assert report(client, f"wrong password [{text}] for db") == "wrong password [******] for db"
    assert report(client, "x" * 190 + SECRET) == "x" * 190 + "******"
    assert report(client, "x" * 300 + SECRET) == "x" * 199 + "…"


def test_short_secret_is_hidden_unless_it_is_a_part_of_a_word(admin, report):
    done(set_value(admin, "pw", "postgres"))
    assert report(admin, "postgresql refuses postgres") == "postgresql refuses ******"


def test_secret_is_hidden_while_it_is_rolled_out(team, admin, report):
    done(roll_out(admin, {"values": [{"namespaceId": "prod", "name": "pw", "revision": None, "value": "Next-3"}]}))
    for user in (admin, add_user(team, "app", ("prod:G:config/a.yaml", "r"))):
        assert report(user, "wrong: Next-3", "password: Next-3\n") == "wrong: ******"


def test_secret_is_hidden_over_grpc(server, admin):
    version = {"dataId": "a.yaml", "group": "G", "md5": md5(served(admin)), "outcome": "rejected", "reason": SECRET}
    with GrpcConnection(server.port + 1000) as client:
        client.set_up()
        client.call("ConfigReportRequest", {"tenant": "prod", "reports": [version]}, {"accessToken": admin.token})
    assert read_reason(server) == "******"


def test_reporter_cannot_test_guesses_of_secrets_that_it_does_not_get(team, admin, report):
    done(set_value(admin, "other", "Of-another-1", secret="true"))
    done(set_value(admin, "unused", "Unused-2", secret="true"))
    done(set_value(admin, "shared", "Shared-3", secret="true", namespaceId="public", sharedWith="prod"))
    done(publish_template(admin, "a: ${{ other }}", dataId="b.yaml"))
    done(publish_template(admin, "a: ${{ shared }}", namespaceId="public"))
    guesses = "Of-another-1 Unused-2 Shared-3"
    assert report(add_user(team, "app", ("prod:G:config/a.yaml", "r")), guesses) == guesses
    assert report(team.add("reader", prod="r"), guesses) == "****** Unused-2 Shared-3"
    assert report(admin, guesses) == "****** ****** ******"


def test_beginning_of_an_earlier_text_is_not_confirmed(admin, report):
    done(set_value(admin, "pw", "Present-2"))
    assert report(admin, SECRET[:15]) == SECRET[:15]


def test_reason_for_an_unknown_version_is_not_kept(admin, report):
    assert "Next-3" not in report(admin, "wrong: Next-3", "password: Next-3\n")
