"""What people and pipelines read when a write meets an open change. `test_forecasts.py` has the whole table."""

import json
from contextlib import contextmanager
from datetime import datetime, timedelta

import pytest

from nacos_core import CasMismatch, ServerRefused, Steps, connect
from nacos_core.client.administration import forecasts
from nacos_core.domain.rollouts.checks import Checks
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, revision_of
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.replication.commands import encode
from nacos_core.server.writes import Writes
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts, log_in
from support.commands import Commands
from support.reviews import User
from support.terminals import type_in

NAME = "app.yaml"
KEY = ("public", "DEFAULT_GROUP", NAME)
BASE = "pool: 5\nlevel: info\n"
STEPS = Steps([50, 100])


@pytest.fixture
def overtakers(monkeypatch):
    """Commands that reach the log just before the next write, after all its checks."""
    commands, append = [], Writes._append

    def append_later(writes, write):
        while commands and write.request is not None:
            writes._raft.propose(encode(commands.pop()), lambda result: None)
        return append(writes, write)

    monkeypatch.setattr(Writes, "_append", append_later)
    return commands


@pytest.fixture
def server(overtakers):
    with stopped.server() as running:
        yield running


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "configs/DEFAULT_GROUP").mkdir(parents=True)
    commit(tmp_path, BASE)
    return tmp_path


@pytest.fixture
def client(server, folder):
    with server.client() as connected:
        connected.config.apply(folder)
        yield connected


@contextmanager
def open_team(rights):
    """Yield a server with logins, its administrator, and a user with these rights."""
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as server:
        Accounts(server.port).add("ann", all=rights)
        with (
            connect(server.url, username="nacos", password=ADMINISTRATOR_PASSWORD) as admin,
            connect(server.url, username="ann", password="password of ann") as ann,
        ):
            admin.config.set(NAME, BASE)
            yield server, admin, ann


def commit(folder, content):
    (folder / "configs/DEFAULT_GROUP" / NAME).write_text(content)


def after(hours):
    return datetime.now() + timedelta(hours=hours)


def state_of(client, change):
    return client.changes.get(change).change.state


def effects_of(answer):
    return [(each.id, each.effect) for each in answer.meetings]


# --- setting back


def test_key_that_is_set_back_names_the_rollout_and_its_abort(server, client):
    rollout = client.keys.set(NAME, "pool", 30, steps=STEPS)
    printed = Commands(server.url).run("config", "key", "set", NAME, "pool", "5", "--json", "--force")
    assert (printed.code, printed.json()["state"]) == (0, "unchanged")
    assert f"will replace this version: `nacos-core changes undo {rollout.id}" in printed.err
    assert [each["command"] for each in printed.json()["meetings"]] == [f"nacos-core changes undo {rollout.id}"]
    assert client.changes.get(rollout).change.is_open


@pytest.mark.sweep(2)
@pytest.mark.parametrize(("answer", "is_aborted"), [("y\n", True), ("\n", False)])
@pytest.mark.parametrize("line", [f"config key set {NAME} pool 5", "value set host db1"])
def test_terminal_offers_to_abort_the_rollout(server, client, line, answer, is_aborted):
    client.values.set("host", "db1")
    client.config.set(NAME, BASE + "host: ${{ host }}\n", values=True)
    rollout = client.values.set("host", "db2", steps=STEPS)
    printed = type_in(f"{line} --server {server.url}", f"y\n{answer}")
    assert printed.code == 0
    assert printed.err.count(f"Abort {rollout.id}") == 1
    assert (state_of(client, rollout) == "aborted") == is_aborted


@pytest.mark.thorough
def test_dry_run_offers_no_abort(server, client):
    rollout = client.keys.set(NAME, "pool", 30, steps=STEPS)
    printed = type_in(f"config key set {NAME} pool 5 --dry-run --server {server.url}", "y\n")
    assert rollout.id in printed.err
    assert client.changes.get(rollout).change.is_open


@pytest.mark.confirms("ends-change")
def test_rollout_has_ended_when_the_answer_says_so(client):
    rollout = client.keys.set(NAME, "pool", 30, steps=STEPS)
    assert effects_of(client.config.set(NAME, "pool: 6\n")) == [(rollout.id, "aborts")]
    assert state_of(client, rollout) == "aborted"
    assert client.keys.set(NAME, "pool", 5).state == "done"


# --- schedules


def test_new_gray_release_names_the_schedule_that_it_hides(client):
    schedule = client.keys.set(NAME, "pool", 30, at=after(1))
    assert effects_of(client.gray.start(NAME, "pool: 6\n", percent=5)) == [(schedule.id, "hides")]


@pytest.mark.confirms("ends-change")
def test_repeated_schedule_is_refused_while_the_first_is_outdated(client):
    first = client.keys.set(NAME, "pool", 30, at=after(1))
    repeated = client.keys.set(NAME, "pool", 30, at=after(2))
    assert (repeated.state, effects_of(repeated)) == ("unchanged", [(first.id, "repeats")])
    assert "If it is cancelled, repeat this write" in repeated.warnings[0]
    client.keys.set(NAME, "pool", 7)
    with pytest.raises(ServerRefused, match=f"{first.id} has this change already, but is outdated: withdraw"):
        client.keys.set(NAME, "pool", 30, at=after(2))


def test_same_keys_move_their_request_to_another_time():
    with open_team("rw") as (_, client, _):
        request, later = client.keys.set(NAME, "pool", 30, at=after(1)), after(3)
        assert client.keys.set(NAME, "pool", 30, request=request, at=later).id == request.id
        assert client.changes.get(request).change.due_time == round(later.timestamp() * 1000)


def test_same_keys_renew_their_request_after_a_changed_value():
    with open_team("rw") as (_, client, _):
        client.values.set("host", "db1")
        client.config.set(NAME, BASE + "host: ${{ host }}\n", values=True)
        request = client.keys.set(NAME, "pool", 30, review="why")
        assert client.keys.set(NAME, "pool", 30, request=request).state == "unchanged"
        assert effects_of(client.values.set("host", "db2")) == [(request.id, "outdates")]
        assert client.keys.set(NAME, "pool", 30, request=request).id == request.id
        assert not client.changes.get(request).change.is_stale


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("values", "effect"), [({"level": "warn"}, "outdated"), ({"pool": 5}, "revives")])
@pytest.mark.confirms("ends-change")
def test_earlier_schedule_revives_a_key_only_at_its_old_value(client, values, effect):
    late = client.keys.set(NAME, "pool", 30, at=after(2))
    client.keys.set(NAME, "pool", 7)
    assert effects_of(client.keys.set(NAME, values, at=after(1))) == [(late.id, effect)]
    client.config.set("other.yaml", "a: 1\n")
    assert client.changes.get(late).change.is_stale == (effect == "outdated")


@pytest.mark.confirms("ends-change")
def test_undo_warns_of_the_schedule_that_it_revives(client):
    schedule = client.keys.set(NAME, "pool", 30, at=after(1))
    early = client.keys.set(NAME, "pool", 30)
    assert effects_of(early) == [(schedule.id, "outdates")]
    (warning,) = client.changes.undo(early).warnings
    assert "valid again" in warning
    assert f'changes.withdraw("{schedule.id}")' in warning


@pytest.mark.confirms("ends-change")
def test_dry_run_foresees_a_schedule_behind_another_one(client):
    first, second = client.keys.set(NAME, "pool", 30, at=after(1)), client.keys.set(NAME, "level", "x", at=after(2))
    expected = [(first.id, "follows"), (second.id, "outdates")]
    assert effects_of(client.keys.set(NAME, "level", "warn", dry_run=True)) == expected
    assert effects_of(client.keys.set(NAME, "level", "warn")) == expected


@pytest.mark.sweep(1)
@pytest.mark.parametrize("ending", ["withdraw", "reject", "abort"])
def test_end_of_a_change_names_the_schedule_that_builds_on_it(ending, caplog):
    with open_team("rw") as (_, client, ann):
        first = client.config.set(NAME, "pool: 6\n", **({"steps": STEPS} if ending == "abort" else {"at": after(1)}))
        second = client.config.set(NAME, "pool: 7\n", at=after(2))
        getattr((ann if ending == "reject" else client).changes, ending)(first)
        (warning,) = [each for each in caplog.messages if "outdated" in each]
        assert warning.startswith(second.id)
        assert client.changes.get(second).change.is_stale


@pytest.mark.sweep(1)
@pytest.mark.parametrize("way", [pytest.param("steps", marks=pytest.mark.confirms("ends-change")), "at"])
def test_writer_learns_of_no_change_that_it_may_not_view(way):
    with open_team("w") as (_, client, ann):
        client.config.set(NAME, "pool: 6\n", **{way: STEPS if way == "steps" else after(1)})
        client.gray.start(NAME, "pool: 7\n", percent=5, priority=1)
        assert len(client.config.set(NAME, BASE).meetings) == 2
        assert ann.config.set(NAME, BASE).meetings == ()


@pytest.mark.parametrize(
    "changes",
    [
        {"publish": [{"dataId": NAME, "revision": "", "content": BASE}]},
        {"remove": [{"dataId": NAME, "revision": ""}]},
        {"values": [{"name": "host", "revision": None, "value": "db1"}]},
    ],
    ids=lambda each: next(iter(each)),
)
def test_forecast_confirms_no_guess_of_a_user_who_may_not_read(changes):
    with open_team("w") as (server, client, _):
        client.values.set("host", "db1")
        ann = User(server.port, log_in(server.port, "ann", "password of ann"))
        assert ann.ask("POST", "/nacos/v3/admin/change/forecast", json.dumps(changes).encode()).status == 403


# --- folders


def test_plan_without_differences_names_what_keeps_the_folder_from_clients(client, folder):
    (folder / "values.yaml").write_text("host: db1\n")
    client.config.apply(folder)
    value, key = client.values.set("host", "db2", at=after(1)), client.keys.set(NAME, "pool", 30, at=after(1))
    client.gray.start(NAME, "pool: 6\n", percent=5)
    plan = client.config.plan(folder, stop_on_drift=True)
    assert (plan.has_changes, plan.errors) == (False, [])
    assert effects_of(plan) == [(value.id, "overtaken-by"), (key.id, "overtaken-by"), ("gray:percent", "hidden-by")]
    assert any("gray release percent" in each for each in plan.warnings)


def test_plan_names_the_abort_and_stops_on_drift(server, client, folder):
    rollout = client.keys.set(NAME, "pool", 30, steps=STEPS)
    commit(folder, "pool: 5\nlevel: warn\n")
    printed = Commands(server.url).run("config", "apply", folder, "--stop-on-drift")
    assert printed.code == 1
    assert f"! {rollout.id} rolls out public/DEFAULT_GROUP/{NAME}; this write aborts it" in printed.out
    assert client.config.stored(NAME).content == BASE
    applied = client.config.apply(folder, accept_drift=client.config.plan(folder).drift.code)
    assert effects_of(applied) == [(rollout.id, "aborts")]


def test_scheduled_apply_shows_the_key_that_it_would_revert(server, client, folder):
    schedule = client.keys.set(NAME, "pool", 30, at=after(1))
    commit(folder, "pool: 5\nlevel: warn\n")
    at = after(2).isoformat(timespec="seconds")
    printed = Commands(server.url).run("config", "apply", folder, "--stop-on-drift", "--at", at)
    assert printed.code == 1
    assert f"the apply takes back this difference of {schedule.id}" in printed.out
    assert "+pool: 30" in printed.out
    assert f"`nacos-core changes withdraw {schedule.id}" in printed.err
    assert [each.change_id for each in client.changes.list(open_only=True)] == [schedule.id]


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("content", "is_stopped"), [("pool: 5\nlevel: x\n", False), ("pool: 6\nlevel: info\n", True)])
def test_stop_on_drift_spares_a_scheduled_key_that_follows(client, folder, content, is_stopped):
    client.keys.set(NAME, "pool", 30, at=after(1))
    commit(folder, content)
    assert bool(client.config.plan(folder, stop_on_drift=True).errors) == is_stopped


@pytest.mark.thorough
def test_reader_gets_the_forecast_of_a_plan_in_parts(folder, monkeypatch):
    monkeypatch.setattr(forecasts, "CHANGES_COUNT_MAX", 1)
    with open_team("r") as (_, client, ann):
        rollout = client.config.set(NAME, "pool: 30\n", steps=STEPS)
        commit(folder, "pool: 6\n")
        (folder / "configs/DEFAULT_GROUP/a.yaml").write_text("new: 1\n")
        (folder / "values.yaml").write_text("host: db1\n")
        assert effects_of(ann.config.plan(folder)) == [(rollout.id, "aborts")]


def test_dry_run_of_a_promotion_is_refused_for_a_missing_value(server, client):
    client.namespaces.create("dev")
    with connect(server.url, namespace="dev") as source:
        source.values.set("level", "debug")
        source.config.set(NAME, "level: ${{ level }}\n", values=True)
    with pytest.raises(ServerRefused, match="level"):
        client.config.promote(NAME, ["level"], source="dev", dry_run=True)


def test_promotion_is_not_unchanged_after_a_write_that_overtook_its_read(server, client, monkeypatch):
    async def overtake(*arguments, foresee=forecasts.foresee, **flags):
        server.config.publish(NAME, "level: warn\n")
        return await foresee(*arguments, **flags)

    server.config.publish(NAME, BASE, namespace="dev")
    monkeypatch.setattr(forecasts, "foresee", overtake)
    with pytest.raises(CasMismatch):
        client.config.promote(NAME, ["level"], source="dev")


# --- a write that overtakes the checks


def start_rollout(server):
    change = ConfigChange(PublishConfig(*KEY, b"pool: 30\n", "yaml"), revision_of(server.config.get(NAME)))
    return StartChangeRollout(ApplyChanges([change], "", None), [50, 100], 60, 0, Checks(), "")


@pytest.mark.sweep(1)
@pytest.mark.parametrize("write", ["key", "edit", "undo", "apply"])
def test_computed_write_aborts_no_rollout_that_overtook_it(server, client, folder, overtakers, write):
    commit(folder, "pool: 6\n")
    last = client.config.apply(folder)
    commit(folder, "pool: 7\n")
    writes = {
        "key": lambda: client.keys.set(NAME, "level", "warn"),
        "edit": lambda: client.config.set(NAME, "pool: 7\n", cas_md5=client.config.stored(NAME).md5),
        "undo": lambda: client.changes.undo(last),
        "apply": lambda: client.config.apply(folder),
    }
    overtakers.append(start_rollout(server))
    with pytest.raises(ServerRefused, match="would revert that"):
        writes[write]()
    assert client.config.stored(NAME).content == "pool: 6\n"


def test_edit_revives_no_configuration_whose_removal_overtook_it(client, overtakers):
    seen = client.config.stored(NAME).md5
    overtakers.append(RemoveConfig(*KEY))
    with pytest.raises(CasMismatch, match="removed"):
        client.config.set(NAME, "pool: 7\n", cas_md5=seen)
    assert client.config.stored(NAME) is None


def test_promotion_keeps_a_version_that_overtook_it(client, overtakers):
    client.gray.start(NAME, "pool: 30\n", percent=5)
    overtakers.append(PublishConfig(*KEY, b"pool: 6\n", "yaml"))
    with pytest.raises(ServerRefused, match="would undo"):
        client.gray.promote(NAME)
    assert client.config.stored(NAME).content == "pool: 6\n"
