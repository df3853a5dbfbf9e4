"""A change of keys with a review or a time follows the changes of other keys, and no others."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.commands.following import RebaseRequest
from nacos_core.features.changes.review.state import Reviews
from nacos_core.replication.commands import md5
from support.accounts import ADMINISTRATOR_PASSWORD
from support.keys import change
from support.node_thread import NodeThread
from support.reviews import CONFIG, KEY, PROTECTION, REQUEST, Team, id_of
from support.values import done, publish_template, refusal, served, set_value

REVIEW = {"review": "open", "changeMessage": "why"}


def render(x: object = 1, y: object = 1, z: object = 1) -> str:
    return f"x: {x}\ny: {y}\nz: {z}\n"


class Site(Team):
    """The team, without the protection."""

    def __init__(self, server: NodeThread) -> None:
        super().__init__(server.port)
        self.server, self._start_ms = server, server.clock.wall_ms()
        self.admin.do("DELETE", PROTECTION, namespaceId="prod")
        done(self.ann.publish(render()))

    def at(self, minutes: int) -> dict[str, Any]:
        return {"review": "scheduled", "reviewAt": self._start_ms + minutes * 60_000, "changeMessage": "why"}

    def skip(self, minutes: float) -> None:
        self.server.advance(seconds=minutes * 60, steps_count_max=1)

    def is_stale(self, id: int) -> bool:
        self.skip(0)
        return bool(self.ann.show(id)["request"]["isStale"])


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with NodeThread(tmp_path, "--config-validation", "error", admin_password=ADMINISTRATOR_PASSWORD) as server:
        yield Site(server)


@pytest.fixture
def without_task(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stand for a change that comes just before the approval or the time."""

    async def do_nothing(*_: object) -> None:
        pass

    monkeypatch.setattr(KeyFollower, "follow", do_nothing)


@pytest.mark.parametrize("minutes", [(10, 20), (20, 10), (10, 10)], ids=str)
def test_scheduled_keys_all_take_effect_beside_a_direct_one(site: Site, minutes: tuple[int, int]) -> None:
    ids = [id_of(change(site.ann, {key: "2"}, **site.at(at))) for key, at in zip("xy", minutes, strict=True)]
    done(change(site.bob, {"z": "2"}))
    assert not any(map(site.is_stale, ids))
    assert site.ann.show(ids[0])["changes"][0]["difference"].endswith("@@\n-x: 1\n+x: 2\n")
    site.skip(21)
    assert site.ann.content() == render(2, 2, 2)


@pytest.mark.confirms("ends-change")
def test_scheduled_key_builds_on_a_whole_content_in_both_orders(site: Site) -> None:
    id_of(site.ann.publish(render(x=2), **site.at(10)))
    id = id_of(change(site.ann, {"x": "3"}, **site.at(30)))
    name = site.ann.show(id)["request"]["changeId"]
    assert name in refusal(site.bob.publish(render(x=9), **site.at(20)))
    assert name in refusal(change(site.bob, {"x": "9"}, **site.at(20)))
    id_of(site.bob.publish(render(x=2, y=2), **site.at(20)))
    site.skip(31)
    assert site.ann.content() == render(3, 2)


@pytest.mark.confirms("ends-change")
def test_earlier_key_is_refused_if_a_later_whole_content_would_revert_it(site: Site) -> None:
    id_of(change(site.ann, {"x": "2"}, **site.at(20)))
    whole = site.ann.publish(render(2, 2), **site.at(30))
    assert whole.json["data"]["changeId"] in refusal(change(site.bob, {"z": "2"}, **site.at(10)))


@pytest.mark.usefixtures("without_task")
def test_approval_and_time_apply_only_the_reviewed_keys(site: Site) -> None:
    at_once, later = (
        id_of(change(site.ann, {"x": "2"}, **REVIEW)),
        id_of(change(site.ann, {"y": "2"}, **site.at(9) | REVIEW)),
    )
    done(site.bob.approve(later))
    done(site.bob.publish(render(z=2)))
    done(site.bob.approve(at_once))
    assert site.ann.content() == render(2, 1, 2)
    site.skip(10)
    assert site.ann.content() == render(2, 2, 2)


def test_request_that_is_behind_is_never_applied(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    async def do_nothing(*_: object) -> None:
        pass

    monkeypatch.setattr(KeyFollower, "follow_one", do_nothing)
    at_once, later = id_of(change(site.ann, {"x": "2"}, **REVIEW)), id_of(change(site.ann, {"y": "2"}, **site.at(9)))
    done(site.bob.publish(render(z=2)))
    assert "approve it again" in refusal(site.bob.approve(at_once))
    site.skip(10)
    assert (site.ann.content(), site.ann.state(later)) == (render(z=2), "scheduled")


@pytest.mark.parametrize("content", [render(x=5), "y: 1\n"])
def test_change_of_its_own_key_outdates_a_request(site: Site, content: str) -> None:
    at_once, later = id_of(change(site.ann, {"x": "2"}, **REVIEW)), id_of(change(site.ann, {"x": "2"}, **site.at(9)))
    done(site.bob.publish(content))
    assert site.is_stale(at_once)
    assert "has changed" in refusal(site.bob.approve(at_once))
    site.skip(10)
    assert (site.ann.content(), site.ann.state(later)) == (content, "open")


def test_new_content_must_pass_the_schema(site: Site) -> None:
    done(site.ann.publish(render(), schema=json.dumps({"maxProperties": 4})))
    id = id_of(change(site.ann, {"a": "1"}, **REVIEW))
    done(change(site.bob, {"b": "1"}))
    assert "has changed" in refusal(site.bob.approve(id))


def test_changed_value_still_outdates_a_request(site: Site) -> None:
    done(set_value(site.ann, "v", "1"))
    done(publish_template(site.ann, render(z="${{ v }}")))
    kept = id_of(change(site.ann, {"x": "2"}, **REVIEW))
    done(change(site.bob, {"y": "2"}))
    done(site.bob.approve(kept))
    assert served(site.ann) == render(2, 2)
    outdated = id_of(change(site.ann, {"x": "3"}, **REVIEW))
    done(set_value(site.ann, "v", "2"))
    done(change(site.bob, {"y": "3"}))
    assert "uses the value" in refusal(site.bob.approve(outdated))


def test_second_key_adds_to_a_request_also_to_an_outdated_one(site: Site) -> None:
    id = id_of(change(site.ann, {"x": "2", "new": "1"}, **REVIEW))
    assert id_of(change(site.ann, {"new": None}, reviewId=id, **REVIEW)) == id
    done(change(site.bob, {"z": "2"}))
    assert not site.is_stale(id)
    done(change(site.bob, {"x": "5"}))
    id_of(change(site.ann, {"y": "2"}, reviewId=id, **REVIEW))
    done(site.bob.approve(id, revision=3))
    assert site.ann.content() == render(2, 2, 2)


def add_item(value: str) -> dict[str, Any]:
    return {"items": [{"key": "x", "action": "add", "value": value}]}


def test_item_follows_other_keys_and_keeps_the_items_of_others(site: Site) -> None:
    done(site.ann.publish(render("\n- a # why")))
    id = id_of(change(site.ann, {}, add_item("b"), **REVIEW))
    done(change(site.bob, {"z": "2"}))
    assert not site.is_stale(id)
    done(change(site.bob, {}, add_item("c")))
    assert site.is_stale(id)
    id_of(change(site.ann, {"y": "2"}, reviewId=id, **REVIEW))
    done(site.bob.approve(id, revision=2))
    assert site.ann.content() == render("\n- a # why\n- c\n- b", 2, 2)


def test_new_spelling_of_its_key_outdates_a_request(site: Site) -> None:
    id = id_of(change(site.ann, {"minIdle": "2"}, **REVIEW))
    done(change(site.bob, {"min-idle": "1"}))
    assert site.is_stale(id)


@pytest.mark.confirms("ends-change")
def test_each_warning_has_a_code(site: Site) -> None:
    done(change(site.ann, {"timeout": "1"}))
    waiting = change(site.ann, {"x": "2", "timeuot": "2"}, **site.at(9)).json["data"]
    assert [each["code"] for each in waiting["codedWarnings"]] == ["similar-key"]
    checked = change(site.bob, {"x": "no"}, dryRun="true").json["data"]
    coded = checked["codedWarnings"]
    assert [each["text"] for each in coded] == checked["warnings"]
    assert [(each["code"], each["needsConsent"]) for each in coded] == [("type-changes", True), ("meeting", False)]


def test_late_rebase_does_not_overwrite_an_amended_request(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    """Another member has computed the content for the first revision, and its entry comes after the second."""

    async def do_nothing(*_: object) -> None:
        pass

    id = id_of(change(site.ann, {"x": "2"}, **REVIEW))
    id_of(change(site.ann, {"y": "2"}, reviewId=id, **REVIEW))
    base, content = render(z=2), render(x=2, z=2)
    late = RebaseRequest(id, 1, ("prod", "G", "a.yaml"), md5(base.encode()), is_due=True, content=content.encode())
    with monkeypatch.context() as patches:
        patches.setattr(KeyFollower, "follow_one", do_nothing)
        done(site.bob.publish(base))
        site.server.run(site.server.node._proposer.apply(late))
    done(site.bob.approve(id, revision=2))
    assert site.ann.content() == render(2, 2, 2)


def test_whole_content_in_a_request_ends_its_following(site: Site) -> None:
    id = id_of(change(site.ann, {"x": "2"}, **REVIEW))
    site.ann.request(render(y=2), reviewId=id)
    id_of(change(site.ann, {"x": "3"}, reviewId=id, **REVIEW))
    assert "+x: 3\n+y: 2\n" in site.ann.show(id)["changes"][0]["difference"]
    done(change(site.bob, {"z": "2"}))
    assert site.is_stale(id)


def test_request_in_steps_follows(site: Site) -> None:
    id = id_of(change(site.ann, {"x": "2"}, {"plan": {}}, **REVIEW))
    done(change(site.bob, {"z": "2"}))
    done(site.bob.approve(id))
    release = site.ann.do("GET", f"{CONFIG}/gray", grayName="rollout", **KEY)
    assert release["content"] == render(x=2, z=2)


def test_request_keeps_its_keys_over_a_restart_and_shows_no_secret(site: Site) -> None:
    answer = change(site.ann, {"password": "horse-battery-7"}, **site.at(10))
    site.admin.do("POST", "/nacos/v3/admin/core/ops/raft", command="doSnapshot")
    site.server.stop()
    site.server.start()
    site.ann.port = site.server.port
    done(site.ann.publish(render(z=2)))
    assert "horse" not in answer.text + site.ann.ask("GET", REQUEST, id=id_of(answer)).text
    site.skip(11)
    assert site.ann.content() == render(z=2) + "password: horse-battery-7\n"
    assert site.server.node.state_machine[Reviews].list_keyed() == []
