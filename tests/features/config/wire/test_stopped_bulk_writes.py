"""A bulk write is refused before it writes anything, or reports exactly what it has written."""

import json

import pytest

from features.changes.review.wire.test_review import in_node
from nacos_core.client.errors import ServerRefused
from nacos_core.client.http.responses import parse_response
from nacos_core.errors import MemoryFull, NotReady, OutcomeUnknown
from support import stopped
from support.reviews import CONFIG, KEY, User, upload_of
from support.values import done, publish_template, refusal, set_value

NAMES = ["a.yaml", "b.yaml", "c.yaml", "d.yaml"]
PREVIEW = "/nacos/v3/console/cs/config/import/preview"
OVERWRITE = {"namespaceId": "prod", "policy": "OVERWRITE"}


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def user(server):
    user = User(server.port, "")
    user.do("POST", "/nacos/v3/admin/core/namespace", namespaceId="prod", namespaceName="prod")
    for name in NAMES:
        done(user.publish("v: old", dataId=name))
        done(user.publish("v: new", dataId=name, namespaceId="public"))
    return user


def find_ids(user, namespace):
    return [user.do("GET", CONFIG, **KEY | {"dataId": name, "namespaceId": namespace})["id"] for name in NAMES]


def import_all(user):
    return user.ask("POST", f"{CONFIG}/import", upload_of(dict.fromkeys(NAMES, "v: new")), **OVERWRITE)


def clone_all(user):
    chosen = [{"cfgId": id} for id in find_ids(user, "public")]
    return user.ask("POST", f"{CONFIG}/clone", json.dumps(chosen).encode(), **OVERWRITE)


def remove_all(user):
    return user.ask("DELETE", f"{CONFIG}/batch", ids=",".join(map(str, find_ids(user, "prod"))))


def find_written(user):
    return [name for name in NAMES if user.content(dataId=name) in (None, "v: new")]


@pytest.fixture
def fail(server, monkeypatch):
    """Return a function that gives the next writes these errors instead of the log. None lets a write pass."""
    raft = in_node(server, lambda node: type(node.raft))
    original, errors = raft.propose, []

    def propose(self, entry, complete, now):
        if errors and (error := errors.pop(0)) is not None:
            complete(error)
        else:
            original(self, entry, complete, now)

    monkeypatch.setattr(raft, "propose", propose)
    return lambda *given: errors.extend(given)


@pytest.mark.parametrize("copy", [import_all, clone_all])
def test_copy_that_meets_a_template_writes_nothing(user, copy):
    done(set_value(user, "host", "db1"))
    done(publish_template(user, "v: ${{ host }}", dataId="c.yaml"))
    assert "c.yaml is a template" in refusal(copy(user))
    assert find_written(user) == []


def test_clone_with_a_missing_value_writes_nothing(user):
    done(set_value(user, "host", "db1", namespaceId="public"))
    done(publish_template(user, "v: ${{ host }}", dataId="c.yaml", namespaceId="public"))
    assert "missing value" in refusal(clone_all(user))
    assert find_written(user) == []


def test_preview_shows_each_refusal(user):
    done(set_value(user, "host", "db1"))
    done(publish_template(user, "v: ${{ host }}", dataId="b.yaml"))
    done(user.publish("password: Stored-1", dataId="c.yaml"))
    upload = upload_of({"a.yaml": "v: new", "b.yaml": "v: new", "c.yaml": "password: ******"})
    preview = done(user.ask("POST", PREVIEW, upload, **OVERWRITE))
    assert [each["state"] for each in preview["configs"]] == ["changed", "refused", "refused"]
    assert "b.yaml is a template" in preview["refusal"]
    assert "******" in preview["configs"][2]["reason"]
    assert not done(user.ask("POST", PREVIEW, upload_of({"a.yaml": "v: new"}), **OVERWRITE))["refusal"]


@pytest.mark.parametrize("write", [import_all, clone_all, remove_all])
@pytest.mark.parametrize("error", [NotReady("no leader"), MemoryFull("no room"), OutcomeUnknown("leader lost")])
@pytest.mark.thorough
def test_write_that_stops_in_the_middle_names_each_outcome(user, fail, write, error):
    fail(None, None, error)
    answer, is_unknown = write(user), isinstance(error, OutcomeUnknown)
    assert (answer.status, answer.json["code"]) == (504 if is_unknown else 500, 20500)
    named = {kind: sorted(it.rpartition("/")[2] for it in names) for kind, names in answer.json["data"].items()}
    assert named["written"] == find_written(user) != []
    assert (len(named["unknown"]), sorted(sum(named.values(), []))) == (is_unknown, NAMES)  # noqa: RUF017
    with pytest.raises(OutcomeUnknown if is_unknown else ServerRefused) as raised:
        parse_response(answer.status, answer.content)
    assert all(text in str(raised.value) for text in (*NAMES, str(error)))


def test_write_that_has_written_nothing_keeps_its_error(server, user):
    with server.faults.no_leader():
        assert (import_all(user).status, remove_all(user).status) == (503, 503)


def test_removal_of_many_instances_names_each_outcome(user, fail, monkeypatch):
    monkeypatch.setattr("nacos_core.features.naming.api.batches.EDITS_COUNT_MAX", 1)
    service, instances = {"serviceName": "s"}, [{"ip": "10.0.0.1", "port": port} for port in (1, 2)]
    for each in instances:
        user.do("POST", "/nacos/v3/admin/ns/instance", **service, **each, ephemeral="false")
    fail(None, NotReady("no leader"))
    fields = service | {"operation": "remove", "instances": json.dumps(instances)}
    named = user.ask("POST", "/nacos/v3/console/ns/instance/batch", **fields).json["data"]
    assert named == {"written": ["DEFAULT/10.0.0.1:1"], "unknown": [], "notWritten": ["DEFAULT/10.0.0.1:2"]}
