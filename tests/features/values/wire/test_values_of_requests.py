"""A request for review depends on the values that it uses, and gives no secret to an author without the right."""

import random
from collections import Counter

import pytest

from features.changes.review.wire.test_review import OPEN, in_node, in_seconds
from support.reviews import CONFIG, KEY, REQUEST, id_of
from support.values import VALUE, done, publish_template, read_as_client, refusal, roll_out, served, set_value

TEMPLATE = "url: ${{ url }}\n"


def remove_value(user, name):
    return user.ask("DELETE", VALUE, namespaceId="prod", name=name)


def renew(user, id):
    return user.ask("PUT", REQUEST, id=id, renew="true")


def show_used(user, id):
    return user.show(id)["changes"][0]["usedValues"]


@pytest.fixture
def id(team):
    done(set_value(team.bob, "url", "first"))
    return team.ann.request(TEMPLATE, values="true")


@pytest.mark.parametrize(
    "change",
    [
        lambda bob: set_value(bob, "url", "second"),
        lambda bob: set_value(bob, "url", sharedWith="dev"),
        lambda bob: remove_value(bob, "url") and set_value(bob, "url", "first"),
    ],
    ids=["text", "sharing", "created again"],
)
def test_changed_value_outdates_a_request_until_it_is_renewed(team, id, change):
    done(set_value(team.bob, "other", "unused"))
    assert not team.bob.show(id)["request"]["isStale"]
    done(change(team.bob))
    assert team.bob.show(id)["request"]["isStale"]
    assert "uses the value prod/url" in refusal(team.bob.approve(id))
    done(renew(team.ann, id))
    done(team.bob.approve(id, revision=2))


def test_added_change_does_not_renew_the_values_of_another(team, id):
    done(set_value(team.bob, "url", "second"))
    team.ann.request(TEMPLATE, values="true", dataId="b.yaml", reviewId=id)
    assert "uses the value prod/url" in refusal(team.bob.approve(id, revision=2))


@pytest.mark.confirms("ends-change")
def test_approved_request_is_not_applied_with_another_value(server, team, id):
    done(team.ann.ask("PUT", REQUEST, id=id, scheduledTime=in_seconds(100)))
    done(team.bob.approve(id, revision=2))
    done(set_value(team.ann, "url", "second"))
    server.advance(seconds=200)
    request = team.bob.show(id)["request"]
    assert (request["state"], "prod/url" in request["comment"], served(team.bob)) == ("open", True, "threads: 1\n")


def test_reviewer_sees_the_values_but_no_secret(team, id):
    used = {"namespaceId": "prod", "name": "url", "isSecret": False, "value": "first", "hasChanged": False}
    assert show_used(team.bob, id) == [used]
    assert show_used(team.add("viewer", prod="v"), id) == [used | {"value": None}]
    done(set_value(team.bob, "url", "second"))
    assert show_used(team.bob, id) == [used | {"hasChanged": True}]
    done(set_value(team.bob, "url", "real-secret", secret="true"))
    assert show_used(team.bob, id) == [used | {"isSecret": True, "value": None, "hasChanged": True}]


def test_placeholder_that_becomes_a_secret_needs_the_right_again(team, id):
    done(set_value(team.bob, "url", "real-secret", secret="true"))
    assert team.bob.approve(id).status == 409
    assert "needs the right 'u'" in refusal(renew(team.ann, id))
    team.accounts.permit("ann", "prod:*:value/url", "u")
    done(renew(team.ann, id))
    done(team.bob.approve(id, revision=2))


def test_author_needs_the_right_to_a_secret_until_the_request_is_applied(server, team):
    done(set_value(team.admin, "url", "real-secret", secret="true"))
    team.accounts.permit("ann", "prod:*:value/url", "u")
    now, later = (team.ann.request(TEMPLATE, values="true", reviewAt=at) for at in ("", in_seconds(100)))
    done(team.bob.approve(later))
    team.accounts.forbid("ann", "prod:*:value/url", "u")
    assert "needs the right 'u'" in refusal(team.bob.approve(now))
    server.advance(seconds=200)
    assert "needs the right 'u'" in team.bob.show(later)["request"]["comment"]
    assert served(team.bob) == "threads: 1\n"


def test_rollout_makes_a_secret_of_an_unused_value_only_with_the_right(team):
    """The value stays plain until the end, so anybody can add a reference meanwhile."""
    done(set_value(team.bob, "url", "none"))
    secret = {"namespaceId": "prod", "name": "url", "revision": None, "value": "real-secret", "secret": True}
    body = {"values": [secret], "publish": [KEY | {"dataId": "b.yaml", "revision": "", "content": "a: 1"}]}
    assert "'u'" in refusal(roll_out(team.bob, body))
    done(roll_out(team.admin, body))


NAMES, DATA_IDS = ("x", "y"), ("b.yaml", "c.yaml")


class Orders:
    """Random operations of ann and bob, who lack the right ``u``, and of an administrator, who publishes nothing.

    So a configuration may get a secret in only one way: the administrator makes a secret of a value that it uses.
    """

    def __init__(self, server, team, seed):
        self.server, self.team, self.random = server, team, random.Random(seed)
        self.number, self.now_ms = 0, in_node(server, lambda node: node._context.wall_clock())
        self.granted = set()
        self.pending = {}
        """By id: the name of the value of a request, and its revision when the author last saw it."""
        self.counts = Counter()

    def find_revisions(self):
        return {each["name"]: each["revision"] for each in self.team.admin.do("GET", f"{VALUE}/list", **KEY)}

    def step(self):
        self.number += 1
        weights = {self.publish: 1, self.request: 5, self.set_plain: 4, self.set_secret: 2, self.remove_value: 1}
        weights |= {self.remove_config: 3, self.approve: 2, self.renew: 4, self.wait: 2, self.undo: 2}
        weights |= {self.roll_back: 2}
        (operation,) = self.random.choices(list(weights), list(weights.values()))
        revisions = self.find_revisions()
        answer = operation(self.random.choice(NAMES), self.random.choice(DATA_IDS))
        if answer is not None:
            assert answer.status < 500, answer
            assert "Secret-" not in answer.text
            self.counts[operation.__name__] += answer.status in (200, 202)
        self.check_requests(revisions)
        self.check_secrets(is_granting=operation == self.set_secret and self.setter is self.team.admin)

    def check_requests(self, revisions):
        for id, (name, seen) in list(self.pending.items()):
            shown = self.team.bob.show(id)
            assert "Secret-" not in str(shown)
            if shown["request"]["state"] == "applied":
                assert seen == revisions.get(name), f"step {self.number}: request {id} got another value"
                self.counts["applied"] += 1
                del self.pending[id]

    def check_secrets(self, *, is_granting):
        contents = {each: read_as_client(self.team.ann, dataId=each).text for each in DATA_IDS}
        got = {(each, name) for each in DATA_IDS for name in NAMES if f"Secret-{name}" in contents[each]}
        assert is_granting or got <= self.granted, f"step {self.number}: ann reads {got - self.granted}"
        self.granted = got

    def build_template(self, name):
        return f"a: ${{{{ {name} }}}}\nb: {self.number}\n"

    def choose_request(self):
        return self.random.choice(list(self.pending) or [0])

    def publish(self, name, data_id):
        return publish_template(self.team.ann, self.build_template(name), dataId=data_id)

    def request(self, name, data_id):
        later = {"reviewAt": self.now_ms + 10_000 + self.number}  # each can build on the earlier ones
        terms = OPEN | self.random.choice([{}, later, later | {"review": "scheduled"}])
        answer = publish_template(self.team.ann, self.build_template(name), dataId=data_id, **terms)
        if answer.status == 202:
            self.pending[id_of(answer)] = name, self.find_revisions()[name]
        if len(self.pending) > 4:
            oldest = min(self.pending)
            self.team.ann.do("POST", f"{REQUEST}/withdraw", id=oldest)
            del self.pending[oldest]
        return answer

    def set_plain(self, name, data_id):
        if not any(
            each["isSecret"] for each in self.team.bob.do("GET", f"{VALUE}/list", **KEY) if each["name"] == name
        ):
            return set_value(self.team.bob, name, f"plain{self.number}")
        return remove_value(self.team.bob, name)

    def set_secret(self, name, data_id):
        self.setter = self.random.choice([self.team.bob, self.team.bob, self.team.admin])
        return set_value(self.setter, name, f"Secret-{name}{self.number}", secret="true")

    def remove_value(self, name, data_id):
        return remove_value(self.team.bob, name)

    def remove_config(self, name, data_id):
        return self.team.ann.ask("DELETE", CONFIG, **KEY | {"dataId": data_id})

    def approve(self, name, data_id):
        id = self.choose_request()
        return self.team.bob.approve(id, self.team.bob.show(id)["request"]["revision"]) if id else None

    def renew(self, name, data_id):
        answer = renew(self.team.ann, id := self.choose_request())
        if answer.status == 200:
            name = self.pending[id][0]
            self.pending[id] = name, self.find_revisions()[name]
            if self.random.random() < 0.7:
                self.team.bob.approve(id, answer.json["data"]["revision"])
        return answer

    def wait(self, name, data_id):
        self.now_ms += 20_000
        self.server.advance(seconds=20)

    def undo(self, name, data_id):
        changes = self.team.ann.do("GET", "/nacos/v3/admin/change/list", namespaceId="prod")["changes"]
        return self.team.ann.ask("POST", "/nacos/v3/admin/change/undo", id=self.random.choice(changes[:4])["changeId"])

    def roll_back(self, name, data_id):
        key, path = KEY | {"dataId": data_id}, "/nacos/v3/admin/cs/history"
        events = self.team.ann.do("GET", f"{path}/list", **key, pageNo=1, pageSize=5)["pageItems"]
        return (
            self.team.ann.ask("POST", f"{path}/rollback", **key, nid=self.random.choice(events)["id"])
            if events
            else None
        )


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.confirms("ends-change")
def test_no_order_of_operations_gives_away_a_secret(server, team, seed):
    orders = Orders(server, team, seed)
    for _ in range(400):
        orders.step()
    assert min(orders.counts.values()) > 0, orders.counts
    assert orders.counts["applied"]
