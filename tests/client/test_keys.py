"""`client.keys`, at this server and at one that lacks its routes. Conflicts are in `tests/nacos/test_keys.py`."""

from datetime import UTC, datetime, timedelta

import pytest

import nacos_core
from support import stopped
from support.patience import PATIENCE_S

NAME = "a.yaml"
CONTENT = "pool: 5 # why\nname: x\npassword: Xk29fjq81z\n"
LATER = datetime.now(UTC) + timedelta(days=2)


@pytest.fixture
def server():
    with stopped.server() as running:
        running.config.publish(NAME, CONTENT)
        yield running


@pytest.fixture(params=["routes", "older"])
def client(request, server, monkeypatch):
    if request.param == "older":
        monkeypatch.setattr("nacos_core.client.administration.keys._PATH", "/nacos/v3/admin/cs/config/absent")
    with nacos_core.connect(server.url, request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


def read(client):
    return client.config.stored(NAME).content


def test_values_keep_their_types(client):
    values = {"pool": "6", "name": 7, "text": "8", "on": True, "share": 0.5, "hosts": ["a", 1]}
    change = client.keys.set(NAME, values, remove=["password"], message="why")
    assert read(client) == 'pool: 6 # why\nname: 7\ntext: "8"\n"on": true\nshare: 0.5\nhosts: ["a", 1]\n'
    assert (change.state, change.warnings) == ("done", ("the type of name changes from text to number",))
    assert [each.key for each in change.details.changes] == [*values, "password"]
    assert ("Xk29" in str(change), client.changes.get(change).change.message) == (False, "why")
    client.changes.undo(change)
    assert read(client) == CONTENT


def test_typed_value_can_be_set_again(client):
    text = f"a: yes\nb: 0755\nc: 1.10\nd:\ne: {{}}\nf:\n- 1e3\n- {{k: {10**30}}}\ng: {10**30}\nh: '7'\n"
    client.config.publish(NAME, text)
    found = list(client.keys.list(NAME))
    assert repr([each.typed for each in found]) == repr([True, 493, 1.1, None, {}, [1e3, {"k": 10**30}], 10**30, "7"])
    for values in ({each.key: each.typed for each in found}, {each.key: each.value for each in found}):
        assert (client.keys.set(NAME, values).state, read(client)) == ("unchanged", text)


def test_other_spelling_leads_to_the_key(client):
    client.config.publish(NAME, "min-idle: 1\n")
    with pytest.raises(nacos_core.Objected, match="exact=True"):
        client.keys.set(NAME, "minIdle", 0.00001)
    client.keys.set(NAME, "minIdle", 0.00001, force=True)
    assert read(client) == "min-idle: 1.0e-05\n"
    assert client.keys.get(NAME, "min_idle").key == "min-idle"


def test_items_change_at_once_later_or_in_steps(client):
    client.config.publish(NAME, "hosts:\n- a # first\n- b\n")
    client.keys.add_item(NAME, "hosts", "c", {"k": 1})
    client.keys.remove_item(NAME, "hosts", "b")
    assert read(client) == "hosts:\n- a # first\n- c\n- k: 1\n"
    later = client.keys.remove_item(NAME, "hosts", index=1, at=LATER)
    assert later.state == "scheduled"
    client.changes.withdraw(later)
    assert client.keys.add_item(NAME, "hosts", "d", steps=[25, 100]).state == "running"


def test_secret_is_masked_with_a_warning(client, caplog):
    assert [each.value for each in client.keys.list(NAME)] == ["5", "x", "******"]
    assert (client.keys.get(NAME, "password").is_hidden, "reveal=True" in caplog.text) == (True, True)
    assert client.keys.get(NAME, "password", reveal=True).value == "Xk29fjq81z"


def test_named_secret_in_a_plain_content_is_masked(client):
    client.values.set("token", "a-named-text-123", secret=True)
    client.config.publish(NAME, "pool: 5\nplain: a-named-text-123\n")
    shown = [list(client.keys.list(NAME)), client.keys.set(NAME, "copy", "a-named-text-123")]
    assert "a-named-text" not in str(shown)


def test_missing_key_or_configuration_is_not_found(client):
    for call in (
        lambda: client.keys.get(NAME, "pol"),
        lambda: client.keys.get(NAME, ""),
        lambda: client.keys.get("b.yaml", "pool"),
        lambda: client.keys.set("b.yaml", "pool", 1),
    ):
        with pytest.raises(nacos_core.NotFound):
            call()
    assert client.config.stored("b.yaml") is None


@pytest.mark.parametrize("arguments", [("a",), ("a", {"b": 1}), ({"a": None},), ({"a": 1}, 2), ("a", b"x"), (1, 1)])
def test_unclear_value_is_refused(server, arguments):
    with nacos_core.connect(server.url) as client, pytest.raises(nacos_core.SettingsError):
        client.keys.set(NAME, *arguments)


def test_terms_delay_the_change(client):
    assert client.keys.set(NAME, "pool", 5).state == "unchanged"
    checked = client.keys.remove(NAME, "name", dry_run=True)
    assert (checked.state, checked.id, "-name: x" in checked.details.difference) == ("checked", "", True)
    scheduled = client.keys.set(NAME, "pol", 6, at=LATER)
    assert (scheduled.state, "resembles pool" in str(scheduled.warnings)) == ("scheduled", True)
    client.changes.withdraw(scheduled)
    running = client.keys.set(NAME, "pool", 7, steps=[25, 100])
    assert (running.state, client.changes.get(running).change.state, read(client)) == ("running", "running", CONTENT)


def test_template_stays_one(client):
    client.values.set("host", "db1")
    client.config.set(NAME, "pool: 5\nhost: ${{ host }}\n", values=True)
    client.keys.set(NAME, "pool", 6)
    assert (client.config.stored(NAME).values, client.config.get(NAME).text) == (True, "pool: 6\nhost: db1\n")


@pytest.mark.anyio
async def test_asynchronous_client_has_the_history(server):
    async with nacos_core.open_client(server.url, request_timeout_seconds=PATIENCE_S) as client:
        change = await client.keys.set(NAME, "pool", 6, message="more load")
        newest = (await client.keys.history(NAME, "pool")).events[0]
    assert (newest.change_id, newest.before.value, newest.message) == (change.id, "5", "more load")


def test_protected_namespace_needs_a_review():
    login = {"password": "a password of nine", "request_timeout_seconds": PATIENCE_S}
    with (
        stopped.server(auth=True, password=login["password"]) as server,
        nacos_core.connect(server.url, username="nacos", **login) as client,
    ):
        client.config.publish(NAME, CONTENT)
        client.namespaces.protect("public")
        with pytest.raises(nacos_core.ServerRefused, match="review"):
            client.keys.set(NAME, "pool", 6)
        assert client.keys.set(NAME, "pool", 6, review="why", dry_run=True).state == "checked"
        assert list(client.changes.list(open_only=True)) == []
        opened = client.keys.set(NAME, "pool", 6, review="why")
        assert (opened.state, client.changes.get(opened).change.message, read(client)) == ("open", "why", CONTENT)
        assert client.keys.set(NAME, "name", "y", override="outage").state == "done"
        assert client.keys.history(NAME, "name").events[0].message == "outage"


@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("a.toml", "debug = true\npool = 5 # why\n", {"debug": False, "pool": 6}),
        ("a.env", 'debug=true\nexport pool="5" # why\n', {"debug": "off", "pool": "6"}),
    ],
)
def test_keys_of_python_formats_reach_the_application(client, name, content, expected):
    client.config.set(name, content)
    client.keys.set(name, {"debug": "off", "pool": "6"})
    assert client.config.live(name, dict).value == expected
    assert [(each.key, each.comment) for each in client.keys.list(name)] == [("debug", ""), ("pool", "why")]
