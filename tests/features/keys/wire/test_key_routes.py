"""The routes that list keys, change them at once, and tell their history."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from nacos_core.features.keys import past
from nacos_core.formats.keys.reading import CHARACTERS_MAX
from nacos_core.server import key_reader
from nacos_core.server.key_reader import KeyReader
from support.accounts import ADMINISTRATOR_PASSWORD
from support.keys import change, list_keys, read_history
from support.node_thread import NodeThread
from support.reviews import CONFIG, Team, User
from support.values import done, publish_template, refusal, served, set_value

CONTENT = "# orders\ndb:\n  pool: 10  # per instance\n  password: horse-battery-7\nname: 'shop'\n"
_numbers = count()


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeThread]:
    with NodeThread(tmp_path_factory.mktemp("keys"), admin_password=ADMINISTRATOR_PASSWORD) as node:
        yield node


@pytest.fixture(scope="module")
def team(server: NodeThread) -> Team:
    return Team(server.port)


@pytest.fixture
def own(team: Team) -> dict[str, Any]:
    """The names of a new configuration with ``CONTENT``, in a namespace without a protection."""
    names = {"namespaceId": "public", "groupName": "G", "dataId": f"own-{next(_numbers)}.yaml"}
    done(team.ann.publish(CONTENT, desc="kept", changeMessage="first", **names))
    return names


def interfere(monkeypatch: pytest.MonkeyPatch, write: Callable[[], Any]) -> None:
    """Let another writer come between the reading of a content and its write, once."""
    ask, waiting = KeyReader.ask, [write]

    async def ask_and_write(*arguments: Any) -> Any:
        answer = await ask(*arguments)
        if waiting:
            await waiting.pop()()
        return answer

    monkeypatch.setattr(KeyReader, "ask", ask_and_write)


def test_key_with_too_many_levels_is_a_bad_request(team: Team, own: dict[str, Any]) -> None:
    answer = change(team.ann, {".".join("k" * 51): "1"}, **own)
    assert (answer.status, "nested too deeply" in answer.text) == (400, True)


def test_change_keeps_other_bytes_and_attributes_and_can_be_undone(team: Team, own: dict[str, Any]) -> None:
    changed = done(change(team.ann, {"db.pool": "30", "name": None}, changeMessage="more", **own))
    assert (changed["state"], [each["key"] for each in changed["changes"]]) == ("done", ["db.pool", "name"])
    assert "+  pool: 30" in changed["difference"]
    assert "horse" not in str(changed)
    stored = team.ann.do("GET", CONFIG, **own)
    expected = CONTENT.replace("10", "30").replace("name: 'shop'\n", "")
    assert (stored["content"], stored["type"], stored["desc"]) == (expected, "yaml", "kept")
    assert any(own["dataId"] in each[1] for each in team.audited("config.publish")[-1:])
    team.ann.do("POST", "/nacos/v3/admin/change/undo", id=changed["changeId"])
    assert team.ann.content(**own) == CONTENT


def test_dry_run_and_repetition_write_nothing(team: Team, own: dict[str, Any]) -> None:
    checked = done(change(team.ann, {"db.pol": "30"}, dryRun="true", **own))
    assert (checked["state"], checked["warnings"]) == ("checked", ["db.pol is a new key, and resembles db.pool"])
    repeated = done(change(team.ann, {"db.pool": "10"}, **own))
    assert (repeated["state"], repeated["changeId"]) == ("unchanged", "")
    assert team.ann.content(**own) == CONTENT


def test_change_is_refused_if_a_key_is_not_as_expected(team: Team, own: dict[str, Any]) -> None:
    seen = {"expected": {each["key"]: each for each in done(list_keys(team.ann, **own))["keys"]}}
    done(change(team.bob, {"db.pool": "20"}, seen, **own))
    assert done(change(team.bob, {"db.pool": "20"}, seen, **own))["state"] == "unchanged"
    answer = change(team.ann, {"db.pool": "30"}, seen, **own)
    assert (answer.status, answer.json["data"].rpartition(": ")[2]) == (409, "db.pool")


def test_missing_encrypted_and_protected_configurations_are_refused(team: Team, own: dict[str, Any]) -> None:
    assert change(team.ann, {"a": "1"}, **own | {"dataId": "none.yaml"}).status == 404
    assert change(team.ann, {"threads": "2"}).json["code"] == 20403
    for names in ({"dataId": "cipher-a.yaml"}, {"dataId": "secret.yaml", "encryptedDataKey": "abc"}):
        done(team.ann.publish("a: 1\n", **own | names))
        assert change(team.ann, {"a": "2"}, **own | names).status == 400
    assert "in the place of a stored secret" in refusal(change(team.ann, {"db.password": "******"}, **own))


@pytest.mark.confirms("unfilled-reference")
def test_value_changes_no_template_state(team: Team, own: dict[str, Any]) -> None:
    done(set_value(team.ann, "host", "db1", namespaceId="public"))
    done(change(team.ann, {"name": "${{ host }}"}, **own))
    assert "${{ host }}" in served(team.ann, **own)
    done(publish_template(team.ann, "host: ${{ host }}\npool: 1\n", **own))
    done(change(team.ann, {"pool": "2"}, **own))
    assert served(team.ann, **own).replace('"', "") == "host: db1\npool: 2\n"


def test_change_in_steps_runs_and_keeps_other_changes_out(team: Team, own: dict[str, Any]) -> None:
    started = done(change(team.ann, {"db.pool": "30"}, {"plan": {}}, **own))
    assert started["state"] == "running"
    assert started["changeId"] in refusal(change(team.ann, {"name": "x"}, keepBase="false", **own))


def test_writers_of_different_keys_all_succeed(team: Team, own: dict[str, Any]) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: done(change(team.ann, {f"k{number}": "1"}, **own)), range(8)))
    assert len(done(list_keys(team.ann, **own))["keys"]) == 3 + 8


def test_change_is_computed_again_after_another_write(
    team: Team, server: NodeThread, own: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    interfere(monkeypatch, lambda: server.node.config.publish(own["dataId"], CONTENT + "new: 1\n", group="G"))
    done(change(team.ann, {"db.pool": "30"}, **own))
    assert team.ann.content(**own) == CONTENT.replace("10", "30") + "new: 1\n"


def test_change_does_not_bring_back_a_removed_configuration(
    team: Team, server: NodeThread, own: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    interfere(monkeypatch, lambda: server.node.config.remove(own["dataId"], group="G"))
    assert change(team.ann, {"db.pool": "30"}, **own).status == 404
    assert team.ann.content(**own) is None


def test_secrets_are_revealed_only_to_readers_and_audited(team: Team, own: dict[str, Any]) -> None:
    viewer, writer = team.add("viewer", all="v"), team.add("writer", all="w")
    done(change(team.ann, {"db.password": "staple-paper-8"}, **own))
    for user in (team.ann, viewer):
        shown = list_keys(user, changes="true", **own).text + read_history(user, "db.password", **own).text
        assert ("******" in shown, "horse" in shown, "staple" in shown) == (True, False, False)
    assert list_keys(viewer, secrets="reveal", **own).status == 403
    assert read_history(viewer, "db.password", secrets="reveal", **own).status == 403
    assert {list_keys(writer, **own).status, change(writer, {"db.pool": "10"}, **own).status} == {403}
    assert "staple" in list_keys(team.ann, key="db.password", secrets="reveal", **own).text
    assert "horse" in read_history(team.ann, "db.password", secrets="reveal", **own).text
    assert [each[2] for each in team.audited("config.reveal")] == ["keys", "history of a key"]


def test_name_with_a_secret_confirms_no_guess(team: Team, own: dict[str, Any]) -> None:
    done(team.ann.publish('{"redis://u:horse-battery-7@db": 1}', type="json", **own))
    (name,) = [each["key"] for each in done(list_keys(team.ann, secrets="reveal", **own))["keys"]]
    assert "horse" not in list_keys(team.ann, changes="true", **own).text
    for guess in (name, name.replace("7", "8")):
        assert list_keys(team.ann, key=guess, **own).status == 404
        assert done(read_history(team.ann, guess, **own))["events"] == []


def test_dry_run_confirms_no_guess_of_a_named_secret(team: Team, own: dict[str, Any]) -> None:
    done(set_value(team.admin, "hidden", "correct-guess-1", secret="true", namespaceId="public"))
    assert "correct-guess-1" in change(team.ann, {"name": "correct-guess-1"}, dryRun="true", **own).text
    assert "correct" not in change(team.ann, {"name": "correct-guess-1"}, **own).text
    assert "correct" not in list_keys(team.ann, **own).text


def test_history_names_each_change_also_after_a_removal(team: Team, own: dict[str, Any]) -> None:
    changed = done(change(team.bob, {"db.pool": "30"}, changeMessage="more", **own))
    done(change(team.ann, {"name": "x"}, **own))
    last = done(list_keys(team.ann, changes="true", **own))["lastChanges"]
    assert (last["db.pool"]["changeId"], last["db.password"]["message"]) == (changed["changeId"], "first")
    team.ann.do("DELETE", CONFIG, **own)
    history = done(read_history(team.ann, "db.pool", **own))
    rows = [(it["user"], it["message"], it["before"] and it["before"]["value"]) for it in history["events"]]
    assert rows == [("ann", "", "30"), ("bob", "more", "10"), ("ann", "first", None)]
    assert history["reach"]["isComplete"]


def test_history_omits_the_versions_of_a_gray_release(team: Team, own: dict[str, Any]) -> None:
    release = {"grayName": "tagv2_a", "grayVersion": "1.0.0", "grayRuleExp": "zone=a"}
    team.bob.do("POST", f"{CONFIG}/gray", content=CONTENT.replace("10", "99"), **release, **own)
    history = done(read_history(team.ann, "db.pool", **own))
    assert [(it["user"], it["after"]["value"]) for it in history["events"]] == [("ann", "10")]
    assert history["reach"]["isComplete"]


def test_history_states_an_unreadable_version_and_its_limit(
    team: Team, own: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    for content in ("db: [", CONTENT, CONTENT.replace("10", "11")):
        done(team.ann.publish(content, **own))
    history = done(read_history(team.ann, "db.pool", **own))
    assert (len(history["events"]), history["reach"]["isComplete"]) == (2, False)
    assert "cannot be read by key" in history["reach"]["reason"]
    assert list(done(list_keys(team.ann, changes="true", **own))["lastChanges"]) == ["db.pool"]
    monkeypatch.setattr(past, "EVENTS_COUNT_MAX", 1)
    assert "at most 1 events" in done(read_history(team.ann, "db.pool", **own))["reach"]["reason"]


def test_history_states_that_earlier_events_are_gone(team: Team, server: NodeThread, own: dict[str, Any]) -> None:
    done(change(team.ann, {"db.pool": "20"}, **own))
    done(change(team.bob, {"db.pool": "30"}, **own))

    async def forget_creation() -> None:
        (first,) = server.node.hub.configs.history("public", "G", own["dataId"], 2, 1)[1]
        server.node.hub.configs.trim_history(2**62, 0, first.id - 1, 1)

    server.run(forget_creation())
    history = done(read_history(team.ann, "db.pool", **own))
    assert [each["user"] for each in history["events"]] == ["bob", "ann"]
    assert (history["reach"]["isComplete"], "no longer has" in history["reach"]["reason"]) == (False, True)


def test_last_change_is_not_guessed_across_a_gap(team: Team, server: NodeThread, own: dict[str, Any]) -> None:
    done(change(team.bob, {"db.pool": "20"}, **own))
    done(change(team.ann, {"name": "x"}, **own))

    async def forget_middle() -> None:
        (middle,) = server.node.hub.configs.history("public", "G", own["dataId"], 1, 1)[1]
        server.node.hub.configs.trim_history(2**62, 0, middle.id - 1, 1)

    server.run(forget_middle())
    listed = done(list_keys(team.ann, changes="true", **own))
    assert (list(listed["lastChanges"]), listed["reach"]["isComplete"]) == (["name"], False)


def test_work_beyond_the_limits_is_refused_and_the_next_request_is_served(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(key_reader, "KEYS_CPU_SECONDS", 0.3)
    with NodeThread(tmp_path) as node:
        user = User(node.port, "")
        done(user.publish("a: 1\n" + "#" * CHARACTERS_MAX))
        assert "characters" in refusal(list_keys(user))
        done(user.publish("".join(f"key{number}: 1\n" for number in range(2000))))
        assert "processor time" in refusal(change(user, {f"new{number}": "1" for number in range(100)}))
        done(user.publish("a=1", type="properties"))
        done(change(user, {"a": "2"}))


def test_key_change_must_fit_the_schema(team: Team, own: dict[str, Any]) -> None:
    assert change(team.ann, {"name": "a"}, **own).json["data"]["warnings"] == []
    done(team.ann.publish(CONTENT, type="yaml", schema='{"properties": {"name": {"maxLength": 4}}}', **own))
    for terms in ({"dryRun": "true"}, {}):
        assert "does not conform" in change(team.ann, {"name": "too long"}, **own, **terms).json["data"]
