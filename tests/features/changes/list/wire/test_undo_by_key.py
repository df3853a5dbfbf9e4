"""An undo takes back its own keys after others have changed, and the list of changes names the keys."""

from datetime import UTC, datetime, timedelta

import pytest

import nacos_core
from nacos_core.features.changes.list.api import keys
from support import stopped
from support.patience import PATIENCE_S

NAME = "a.yaml"
CONTENT = "db:\n  pool: 5 # never above 50\n  host: one\n  # in seconds\n  wait: 3\nname: x\n"


@pytest.fixture
def client():
    with stopped.server() as server, nacos_core.connect(server.url, request_timeout_seconds=PATIENCE_S) as opened:
        opened.config.set(NAME, CONTENT)
        yield opened


def read(client, name=NAME):
    return client.config.get(name).text


def list_keys(client):
    return [(row.items[0].keys, row.items[0].keys_count) for row in client.changes.list(with_keys=True)]


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    ("values", "removed"),
    [({"db.pool": 6}, []), ({}, ["db.pool"]), ({}, ["db.wait"]), ({"db.new": 1, "name": "y"}, ["db.pool"])],
)
def test_undo_restores_its_lines_and_keeps_a_later_key(client, values, removed):
    change = client.keys.set(NAME, values, remove=removed)
    client.keys.set(NAME, "db.host", "two")
    assert client.changes.get(change).warnings == [f"later changes of other keys in public/DEFAULT_GROUP/{NAME} stay"]
    client.changes.undo(change)
    assert read(client) == CONTENT.replace("one", "two")
    assert client.changes.get(change).obstacle.code == "undone"


@pytest.mark.sweep(2)
@pytest.mark.parametrize(
    ("name", "before", "after", "present", "expected"),
    [
        ("b.json", '{"a": 1, "b": 1}', '{"a": 2, "b": 1}', '{"a": 2, "b": 3}', '{"a": 1, "b": 3}'),
        ("b.json", '{"a": 1, "b": 1}', '{"b": 1, "c": 1}', '{"b": 2, "c": 1}', '{"b": 2, "a": 1}'),
        ("b.properties", "a=1\r\nb=1", "a=1\r\nb=2", "a=1\r\nb=2\r\nc=1", "a=1\r\nb=1\r\nc=1"),
        ("b.yaml", "a:\n  on: 1\n", "a:\n  on: 2\n", "a:\n  on: 2\nb:\n  on: 2\n", "a:\n  on: 1\nb:\n  on: 2\n"),
        ("b.yaml", "a:\n  on: 1\n", "a:\n  on: 2\n", "b:\n  on: 2\na: {on: 2}\n", "b:\n  on: 2\na: {on: 1}\n"),
    ],
)
def test_undo_of_a_whole_content_keeps_later_keys(client, name, before, after, present, expected):
    _, change, _ = (client.config.set(name, each) for each in (before, after, present))
    client.changes.undo(change)
    assert read(client, name) == expected


def test_undo_names_its_key_that_has_changed_again(client):
    change = client.keys.set(NAME, {"db.pool": 6, "name": "y"})
    client.keys.set(NAME, "db.pool", 7)
    present = read(client)
    with pytest.raises(nacos_core.ServerRefused, match=r"A later change has set db\.pool again: take that one back"):
        client.changes.undo(change)
    assert read(client) == present


@pytest.mark.parametrize(
    ("content", "options"),
    [
        ("a: 2\nb: 2\n", {"description": "new"}),
        pytest.param("a: 2\nb: [\n", {}, marks=pytest.mark.confirms("invalid-syntax")),
        ("a: 2\nb: 2\n", {"type": "properties"}),
    ],
)
def test_undo_refuses_after_a_change_that_is_not_one_of_keys(client, content, options):
    client.config.set(NAME, "a: 1\nb: 1\n")
    change = client.config.set(NAME, "a: 2\nb: 1\n")
    client.config.set(NAME, content, **options)
    assert client.changes.get(change).obstacle.code == "changed"


def test_undo_of_a_comment_refuses_after_a_later_change(client):
    change = client.config.set(NAME, CONTENT + "# more\n")
    client.keys.set(NAME, "name", "y")
    assert client.changes.get(change).obstacle.code == "changed"


def test_undo_restores_no_twin_of_a_later_key(client):
    client.keys.set(NAME, "db.min-idle", 1)
    change = client.keys.remove(NAME, "db.min-idle")
    client.keys.set(NAME, "db.minIdle", 2)
    assert client.changes.get(change).obstacle.code == "changed"


def test_list_names_the_keys_of_done_and_pending_changes(client):
    client.keys.set(NAME, {"db.pool": 6, "db.new": 1}, remove=["name"])
    client.config.set(NAME, read(client) + "".join(f"k{number}: 1\n" for number in range(12)))
    client.keys.set(NAME, "db.host", "two", at=datetime.now(UTC) + timedelta(days=2))
    first = [f"k{number}" for number in range(10)]
    assert list_keys(client) == [(["db.host"], 1), (first, 12), (["db.pool", "db.new", "name"], 3), ([], None)]
    assert {row.items[0].keys_count for row in client.changes.list()} == {None}


def test_list_masks_a_secret_in_the_name_of_a_key(client):
    client.config.set(NAME, CONTENT + '"redis://app:Xk29fjq81z@cache": 1\n')
    assert list_keys(client)[0] == (["redis://app:******@cache"], 1)


def test_list_goes_on_comparing_in_its_next_answer(client, monkeypatch):
    monkeypatch.setattr(keys, "READ_BYTES_MAX", 5000)
    for number in range(3):
        client.keys.set(NAME, "db.pool", number)
    assert [count for _, count in list_keys(client)] == [1, 1, None, None]
    assert [count for _, count in list_keys(client)] == [1, 1, 1, None]
