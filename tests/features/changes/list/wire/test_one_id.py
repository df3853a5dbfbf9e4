"""A change has one id: in the list, in the history and in the audit log."""

import re
from concurrent.futures import ThreadPoolExecutor

from features.changes.review.wire.test_review import OPEN
from support.changes import apply_contents, find_id, list_changes, show_change, undo
from support.reviews import KEY, id_of
from support.values import done
from support.wire import phrases
from support.wire.client import call_http

ROLLOUT = "/nacos/v3/admin/cs/rollout"
NOBODY = {"count": 0, "lackingCount": 0, "lacking": [], "silentMemberCount": 0, "grayCount": 0}
OTHER_IDS = re.compile(r"(event|request|rollout|apply|bulk|instance)[- ]\d")


def search(team, **filters):
    """Return the entries of the audit log, the oldest first."""
    return team.admin.do("GET", "/nacos/v3/auth/audit/list", pageSize=500, **filters)["entries"][::-1]


def test_audit_log_and_history_have_the_ids_of_the_list(team):
    ann, bob = team.ann, team.bob
    done(ann.publish("threads: 2\n"))
    done(undo(bob, list_changes(bob)[0]["changeId"], changeMessage="too many"))
    done(apply_contents(ann, {"b": "1", "c": "2"}))
    team.protect()
    done(bob.approve(ann.request("threads: 3\n")))
    done(bob.approve(id_of(ann.ask("POST", ROLLOUT, **KEY | OPEN, content="threads: 4\n", steps="25,100"))))
    ann.do("POST", f"{ROLLOUT}/abort", **KEY, id=1)

    ids = [each["changeId"] for each in list_changes(bob)][::-1]
    entries = [each for each in search(team) if each["action"].startswith(("config.", "review.", "rollout."))]
    assert list(dict.fromkeys(each.get("changeId") for each in entries)) == ids
    assert [each for each in entries if OTHER_IDS.search(f"{each['object']} {each.get('detail')}")] == []
    taken_back = search(team, object="config/a.yaml")[2]
    assert (taken_back["changeId"], taken_back["detail"]) == (ids[2], f"takes back {ids[1]}: too many")
    assert {"review.save", "review.approve", "rollout.abort"} <= {it["action"] for it in search(team, object=ids[-1])}
    history = bob.do("GET", "/nacos/v3/console/cs/history/changes", **KEY)["changes"]
    assert {each["changeId"] for each in history} == set(ids) - {find_id(bob, "apply-2")}
    assert [each["message"] for each in history if OTHER_IDS.search(each["message"])] == []


def test_plain_publications_at_one_moment_get_their_own_ids(team):
    def publish(number):
        form = {"dataId": "busy", "group": "G", "content": f"n={number % 2}"}
        user = team.ann if number % 3 else team.bob
        return call_http(user.port, "POST", phrases.V1_CONFIG, form=form, headers={"accessToken": user.token}).status

    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(publish, range(40))) == {200}
    listed = {(each["changeId"], each["user"]) for each in list_changes(team.bob, name="busy")}
    entries = [each for each in search(team, object="config/busy") if "changeId" in each]
    assert sorted((each["changeId"], each["user"]) for each in entries) == sorted(listed)


def test_pending_request_shows_its_steps(team):
    team.protect()
    fields = {"content": "threads: 4\n", "steps": "25,100", "pauseSeconds": 30}
    id = id_of(team.ann.ask("POST", ROLLOUT, **KEY | OPEN | fields))
    plan = team.bob.show(id)["plan"]
    assert (plan["steps"], plan["pauseSeconds"], plan["checks"]) == ([25, 100], 30, [])


def test_aborted_rollout_speaks_of_the_old_content_only_while_it_holds(team):
    ann = team.ann
    id = ann.do("POST", ROLLOUT, **KEY, content="threads: 4\n")["changeId"]
    assert show_change(ann, id)["returned"] is None
    ann.do("POST", f"{ROLLOUT}/abort", **KEY)
    assert show_change(ann, id)["returned"] == NOBODY
    assert show_change(team.add("vera", all="v"), id)["returned"] is None
    done(ann.publish("threads: 5\n"))
    assert show_change(ann, id)["returned"] is None


def test_login_page_leaves_no_refusal_but_a_wrong_token_does(team):
    for headers, count in (({}, 0), ({"accessToken": "wrong"}, 1)):
        assert call_http(team.admin.port, "GET", "/nacos/v3/console/session", headers=headers).status == 403
        assert len(search(team, action="access.refused")) == count
