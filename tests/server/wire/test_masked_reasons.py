"""No answer repeats a password that a person has written into a reason."""

import re

import pytest

from support import stopped
from support.accounts import log_in
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.wire.client import call_http

SECRET = "staple-paper-8"
REASON = f"redis://:horse-7@cache has moved, and {SECRET} is new"
SHOWN = "redis://:******@cache has moved, and ****** is new"
PASSWORD = "password of ann"
QUERY = {"namespaceId": "shop", "groupName": "DEFAULT_GROUP", "dataId": "a.yaml", "pageNo": 1, "pageSize": 50}
QUERY |= {"withMessages": "true", "name": "db.password", "key": "pool", "nid": 2}
ROUTES = (ROOT / "docs/reference/routes.md").read_text("utf-8")
PATHS = re.findall(r"`(/nacos/v3/(?:admin|console|auth)/[\w/]+)` \| [A-Z, ]*GET", ROUTES)


@pytest.fixture
def server():
    with stopped.server(auth=True) as running, running.client(request_timeout_seconds=PATIENCE_S) as admin:
        admin.namespaces.create("shop")
        admin.users.create("ann", PASSWORD)
        admin.roles.grant("writers", "ann")
        admin.permissions.grant("writers", "*:*:*", "rw")
        with running.client(namespace="shop", request_timeout_seconds=PATIENCE_S) as client:
            client.values.set("db.password", SECRET, secret=True, message=REASON)
            client.config.set("a.yaml", "pool: 1\n", message=REASON)
            client.config.set("a.yaml", "pool: 2\n", message=REASON)
            client.config.set("a.yaml", "pool: 3\n", message=REASON, steps=[50, 100])
        with running.client(namespace="shop", username="ann", password=PASSWORD) as ann:
            ann.config.set("b.yaml", "pool: 1\n", review=REASON)
            request = ann.config.set("c.yaml", "pool: 1\n", review="more")
        admin.changes.reject(request.id, message=REASON)
        yield running


def test_no_route_repeats_a_password_in_a_reason(server):
    headers = {"accessToken": log_in(server.port, "ann", PASSWORD)}
    paths = [each for each in PATHS if re.search("/(cs|change|review|audit)\\b", each) and "export" not in each]
    queries = [QUERY | {"id": id} for id in (1, 2, "change-1", "change-4", "change-5", "change-6")] + [{}]
    answers = [
        (path, call_http(server.port, "GET", path, it, headers=headers).text) for path in paths for it in queries
    ]
    assert {path for path, text in answers if "horse" in text or SECRET in text} == set()
    masked = {path.removeprefix("/nacos/v3/admin/") for path, text in answers if SHOWN in text}
    assert masked >= {"change", "change/list", "cs/history/list", "cs/rollout/list", "cs/value", "review/request"}
