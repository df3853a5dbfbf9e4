"""Reviews in a cluster with a member of an earlier release, and after the upgrade."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from compatibility.process.test_finish_upgrade import ALARMS, UPGRADE, start
from compatibility.process.test_rolling_upgrade import RELEASED_0_2, RELEASED_0_3, SLOW_MARKS, WITHIN_S, restart
from features.review.wire.test_ai_resources import Subject, is_refused, make_public_prompt
from features.review.wire.test_review import OPEN, in_seconds
from support.accounts import ADMINISTRATOR_PASSWORD, wait_for_administrator
from support.cluster_process import wait_until
from support.reviews import PROTECTION, Team, User, id_of
from support.values import done, refusal, set_value

if TYPE_CHECKING:
    from collections.abc import Callable

    from support.cluster_process import ClusterProcess

pytestmark = SLOW_MARKS


def test_prompts_are_protected_before_and_after_the_upgrade(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment = node.environment | {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    new, _, old = start(cluster, sys.executable, sys.executable, RELEASED_0_2)
    wait_for_administrator(cluster.nodes)
    team = Team(new.port)
    plain, chinese = make_public_prompt(team, "greeting"), make_public_prompt(team, "客服问候")
    through_old = Subject(User(old.port, team.ann.token), "prompt", chinese.name)

    for prompt in (plain, chinese):
        assert is_refused(prompt.add("3.0.0", "direct"))
        assert prompt.put(labels='{"stable":"1.0.1"}').status == 200, "this worked in 0.2.0"
    assert "finish-upgrade" in chinese.add("3.0.0", "new", **OPEN).text
    assert "finish-upgrade" in team.admin.ask("PUT", PROTECTION, namespaceId="prod", aiRegistry="true").text
    team.protect(aiRegistry="false")
    assert User(old.port, team.bob.token).approve(id_of(plain.add("3.0.0", "new", **OPEN))).status == 200
    assert through_old.add("3.0.0", "0.2.0 has the hole").status == 200
    assert through_old.read() == chinese.read()
    pending = id_of(plain.add("4.0.0", "later", **OPEN))
    assert User(old.port, team.bob.token).show(pending)["request"].items() <= team.bob.show(pending)["request"].items()

    restart(old, sys.executable)
    wait_until(lambda: team.admin.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    assert team.bob.approve(pending).status == 200
    assert is_refused(through_old.put(labels="{}"))
    assert team.bob.approve(id_of(through_old.add("4.0.0", "reviewed", **OPEN))).status == 200
    team.protect(aiRegistry="true")
    assert is_refused(Subject(through_old.user, "skill", "s").add("1.0.0", "direct"))
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []


def test_requests_record_their_values_only_after_the_upgrade(cluster_of: Callable[..., ClusterProcess]) -> None:
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.environment = node.environment | {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    new, _, old = start(cluster, sys.executable, sys.executable, RELEASED_0_3)
    wait_for_administrator(cluster.nodes)
    team = Team(new.port)
    ids = {}
    for name in ("applied", "waiting", "secret"):
        done(set_value(team.bob, name, "first"))
        ids[name] = team.ann.request(f"a: ${{{{ {name} }}}}", dataId=f"{name}.yaml", values="true")
        done(set_value(team.bob, name, "second", secret=str(name == "secret").lower()))
    done(team.bob.approve(ids["applied"]))
    assert User(old.port, team.bob.token).state(ids["applied"]) == "applied"
    assert "needs the right 'u'" in refusal(team.bob.approve(ids["secret"]))
    later = OPEN | {"review": "scheduled", "reviewAt": in_seconds(3600), "namespaceId": "public"}
    assert "finish-upgrade" in team.ann.publish("a: 1", **later).text

    restart(old, sys.executable)
    wait_until(lambda: team.admin.ask("POST", f"{UPGRADE}/finish").status == 200, WITHIN_S, lambda: "not finished")
    id_of(team.ann.publish("a: 1", **later))
    assert "needs the right 'u'" in refusal(team.bob.approve(ids["secret"]))
    recorded = team.ann.request("a: ${{ waiting }}", dataId="new.yaml", values="true")
    done(set_value(team.bob, "waiting", "third"))
    assert [team.bob.approve(id).status for id in (recorded, ids["waiting"])] == [409, 200]
    assert [alarm for node in cluster.nodes for alarm in ALARMS if alarm in node.errors] == []
