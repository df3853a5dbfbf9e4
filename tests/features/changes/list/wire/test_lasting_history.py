"""What a person has changed can be taken back whatever else is written, and answers say what is missing."""

import random

import pytest

from nacos_core.features.changes.store import state as change_store
from nacos_core.features.cluster.memory import feature, past, rules
from nacos_core.features.cluster.memory.rules import Room
from nacos_core.replication.commands import Growth
from nacos_core.system.memory import MIB, SMALLEST_SHARE
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.changes import ADDRESS, CHANGE, INSTANCE, list_changes, undo
from support.cluster_process import wait_until
from support.commands import Commands
from support.ordinary_site import edit_one_line, make_yaml
from support.patience import PATIENCE_S
from support.reviews import CONFIG, KEY, User
from support.values import VALUE, done, set_value, show_value

STORAGE = "/nacos/v3/admin/core/storage"
HISTORY = "/nacos/v3/admin/cs/history"
LIMIT = 2 * MIB


@pytest.fixture(autouse=True)
def _small_memory(monkeypatch):
    monkeypatch.setattr(feature, "memory_bytes_max", lambda: LIMIT * SMALLEST_SHARE)


def noise(seed, size=50_000):
    return random.Random(seed).randbytes(size // 2).hex()


def latest(user):
    return user.do("GET", f"{CHANGE}/list", pageSize=1)["changes"][0]["changeId"]


def troubles(user):
    return [each["kind"] for each in user.do("GET", "/nacos/v3/console/health/troubles")]


def skip_until(server, is_so):
    """A large state is measured in a thread."""
    wait_until(lambda: server.advance(seconds=1) or is_so(), PATIENCE_S, lambda: "it has not happened")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("flood", ["one configuration", "many configurations", "removals"])
def test_edit_removal_and_value_outlast_a_flood(team, flood):
    ann, program = team.ann, team.bob
    done(ann.publish(noise(-1), dataId="gone"))
    done(set_value(team.admin, "host", "old"))
    ids = []
    for change in (
        lambda: ann.publish("threads: 2\n"),
        lambda: ann.ask("DELETE", CONFIG, **KEY | {"dataId": "gone"}),
        lambda: set_value(team.admin, "host", "new"),
    ):
        done(change())
        ids.append(latest(team.admin))
    for number in range(80):
        name = f"rules-{number % {'one configuration': 1, 'many configurations': 20, 'removals': 80}[flood]}"
        done(program.publish(noise(number), dataId=name))
        if flood == "removals":
            done(program.ask("DELETE", CONFIG, **KEY | {"dataId": name}))
    assert ann.do("GET", f"{CHANGE}/list")["isShortened"]
    assert not ann.do("GET", f"{CHANGE}/list", user="ann")["isShortened"]
    for id in ids:
        done(undo(team.admin, id))
    assert (ann.content(), ann.content(dataId="gone")) == ("threads: 1\n", noise(-1))
    assert show_value(team.admin, "host")["value"]["value"] == "old"


def test_trouble_comes_before_the_first_loss_and_commands_say_what_is_missing(server, team):
    commands = Commands(server.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    for number in range(36):
        done(team.bob.publish(noise(number)))
    skip_until(server, lambda: troubles(team.admin) == ["history_short"])
    assert "may be missing" not in commands.run("changes", "--limit", 100).err
    assert "of 2 MiB; most history: bob 1." in commands.run("doctor").out
    for number in range(10):
        done(team.bob.publish(noise(number)))
    assert "may be missing" in commands.run("changes", "--limit", 100).err
    history = commands.run("config", "history", "a.yaml", "--namespace", "prod", "--group", "G", "--count", 100)
    assert "may be missing" in history.err


def test_history_that_is_evicted_whole_is_not_called_complete(server, team):
    commands = Commands(server.url, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
    words = ("config", "history", "first", "--namespace", "prod", "--group", "G")
    assert "may be missing" not in commands.run(*words).err
    for seed in (-1, -2):
        done(team.bob.publish(noise(seed, 200_000), dataId="first"))
    for number in range(60):
        if team.bob.publish(noise(number), dataId=f"large-{number}").status == 507:
            break
    skip_until(server, lambda: not team.admin.do("GET", f"{HISTORY}/list", **KEY | {"dataId": "first"})["pageItems"])
    history = commands.run(*words)
    assert "has no history" in history.err
    assert "may be missing" in history.err


@pytest.mark.thorough
def test_small_edits_cost_little_and_keep_their_bytes(server, admin):
    chance = random.Random(1)
    contents = [make_yaml(chance, 200)]
    for _ in range(120):
        contents.append(edit_one_line(chance, contents[-1]))
    for each in contents:
        done(admin.publish(each))
    events = admin.do("GET", f"{HISTORY}/list", pageSize=120, **KEY)["pageItems"]
    assert [admin.do("GET", HISTORY, nid=it["id"], **KEY)["content"] for it in events[::-1]] == contents[:-1]
    skip_until(server, lambda: 120 * 500 < admin.do("GET", STORAGE)["historyBytes"] < 120 * 900)


def test_rollback_to_the_oldest_version_works_when_its_room_is_needed(admin):
    for number in range(5):
        done(admin.publish(noise(number, 400_000), dataId="large"))
    key = KEY | {"dataId": "large"}
    oldest = admin.do("GET", f"{HISTORY}/list", **key)["pageItems"][-2]["id"]
    done(admin.ask("POST", f"{HISTORY}/rollback", nid=oldest, **key))
    assert admin.content(dataId="large") == noise(0, 400_000)


def test_chatter_is_bounded_although_there_is_room(server, team, monkeypatch):
    monkeypatch.setattr(rules, "CHATTER_BYTES_MAX", 0)
    for number in range(130):
        done(team.bob.publish(f"count: {number}"))
    skip_until(server, lambda: team.ann.do("GET", f"{HISTORY}/list", **KEY)["totalCount"] == 101)
    assert list_changes(team.ann)[-1]["user"] == "nacos"
    assert not troubles(team.admin)


def test_records_and_old_values_go_by_age_and_not_by_number(server, admin, monkeypatch):
    for module in (change_store, past):
        monkeypatch.setattr(module, "RECORDS_COUNT_MAX", 5)
    monkeypatch.setattr(past, "REMOVED_KEPT_COUNT", 0)
    for number in range(15):
        done(set_value(admin, "host", f"db-{number}"))
    done(admin.ask("POST", INSTANCE, **ADDRESS, ephemeral="false"))
    for number in range(10):
        done(admin.ask("PUT", INSTANCE, **ADDRESS, ephemeral="false", weight=number + 2))
    for each in list_changes(admin, kind="value")[:14]:
        done(undo(admin, each["changeId"]))
    assert show_value(admin, "host")["value"]["value"] == "db-0"
    done(set_value(admin, "gone", "x"))
    done(admin.ask("DELETE", VALUE, namespaceId="prod", name="gone"))
    server.advance(seconds=32 * 86_400)
    admin = User(server.port, Accounts(server.port).token)
    skip_until(server, lambda: len(list_changes(admin, kind="value,instance")) == 5)
    assert len(show_value(admin, "host")["history"]) == 9
    assert "no longer kept" in undo(admin, latest(admin)).text


def test_no_machine_admits_more_than_a_snapshot_holds():
    room, growth = Room(2**40), Growth(1, may_use_reserve=True)
    assert room.find_missing(2**32 - 200 * MIB, growth)
    assert "raise the memory" not in str(room.refuse(rules.Usage(), growth))
