"""On each way that changes a value or a template, a text that its place cannot carry is refused unless it is forced."""

import time
from functools import partial

import pytest

from features.changes.review.wire.test_review import OPEN
from nacos_core.errors import InvalidParameter
from support.changes import CHANGE
from support.reviews import CONFIG, KEY, REQUEST, id_of, upload_of
from support.values import apply, done, publish_template, refusal, served, set_value

TEMPLATE, PLAIN, UNFIT = "a: 1\npassword: ${PW:${{ pw }}}\n", "password: ${{ pw }}\n", "x7}Kp9"
HISTORY = "/nacos/v3/admin/cs/history"
FORCE = {"force": "true"}


def assert_needs_force(write, place="prod/G/a.yaml:2"):
    answer = write()
    assert (answer.status, answer.json["code"], UNFIT in answer.text) == (400, 20422, False)
    assert f"{place} cannot carry the text of prod/pw" in answer.text
    assert "--force" in answer.text
    return done(write(**FORCE))


def test_each_change_of_a_value_needs_force(admin):
    done(set_value(admin, "pw", "first", secret="true"))
    done(publish_template(admin, TEMPLATE))
    assert_needs_force(lambda **more: set_value(admin, "pw", UNFIT, dryRun="true", **more))
    assert served(admin) == "a: 1\npassword: ${PW:first}\n"
    forced = assert_needs_force(lambda **more: set_value(admin, "pw", UNFIT, **more))
    assert served(admin) == "a: 1\npassword: ${PW:x7}Kp9}\n"
    refusal(set_value(admin, "pw", UNFIT))  # or it would confirm a guess
    for write in (
        lambda id, **more: admin.ask("POST", f"{CHANGE}/undo", id=f"apply-{id}", **more),
        lambda id, **more: set_value(admin, "pw", restore=forced["applyId"], **more),
        lambda id, **more: apply(
            admin, {"values": [{"namespaceId": "prod", "name": "pw", "revision": id, "value": UNFIT}]}, **more
        ),
    ):
        id = done(set_value(admin, "pw", "good"))["applyId"]
        assert_needs_force(lambda **more: write(id, **more))  # noqa: B023


@pytest.mark.confirms("plain-secret")
def test_each_change_of_a_template_needs_force(admin):
    done(set_value(admin, "pw", UNFIT))
    done(set_value(admin, "other", "1"))
    assert_needs_force(lambda **more: publish_template(admin, TEMPLATE, **more))
    done(publish_template(admin, TEMPLATE + "b: ${{ other }}\n"))  # that misfit is no news
    done(set_value(admin, "other", "2"))
    refusal(publish_template(admin, TEMPLATE + "b: ${B:${{ pw }}}\n"))
    done(publish_template(admin, PLAIN))
    event = admin.do("GET", f"{HISTORY}/list", **KEY, pageNo=1, pageSize=1)["pageItems"][0]["id"]
    assert_needs_force(lambda **more: publish_template(admin, TEMPLATE, grayPercent="10", **more))
    assert_needs_force(lambda **more: admin.ask("POST", f"{HISTORY}/rollback", **KEY, nid=event, **more))
    many = "".join(f"k{number}: ${{{{ pw }}}}\n" for number in range(100)) + TEMPLATE
    assert_needs_force(lambda **more: publish_template(admin, many, dataId="b.yml", **more), "prod/G/b.yml:102")
    item = KEY | {"dataId": "c.yml", "revision": "", "content": TEMPLATE, "attributes": {"values": "true"}}
    assert_needs_force(lambda **more: apply(admin, {"publish": [item]}, **more), "prod/G/c.yml:2")
    archive = admin.ask("GET", f"{CONFIG}/export", namespaceId="prod", dataId="c.yml").content
    done(admin.ask("DELETE", CONFIG, **KEY | {"dataId": "c.yml"}))
    body = upload_of({}).partition(b"\r\n\r\n")[0] + b"\r\n\r\n" + archive + b"\r\n--mark--\r\n"
    assert_needs_force(partial(admin.ask, "POST", f"{CONFIG}/import", body, namespaceId="prod"), "prod/G/c.yml:2")


@pytest.mark.confirms("ends-change", "plain-secret")
def test_request_is_checked_when_it_is_opened_and_approved(admin, team):
    done(set_value(admin, "pw", UNFIT))
    refusal(publish_template(team.ann, TEMPLATE, **OPEN))
    id = id_of(publish_template(team.ann, TEMPLATE, reviewAt=round((time.time() + 86_400) * 1000), **OPEN, **FORCE))
    assert_needs_force(lambda **more: team.bob.ask("POST", f"{REQUEST}/approve", id=id, revision=1, **more))
    done(set_value(admin, "pw", "good"))
    done(set_value(admin, "pw", UNFIT))
    assert team.bob.show(id)["request"]["isStale"]
    renewal = {"id": id, "renew": "true", "withoutReview": "true"}
    assert_needs_force(lambda **more: team.ann.ask("PUT", REQUEST, **renewal, **more))


def test_only_a_new_template_gets_the_type_env_by_its_name(admin):
    done(set_value(admin, "pw", "first", secret="true"))
    for name, fields in (("new.env", {}), (".env.local", {}), ("old.env", {"type": "text"})):
        done(publish_template(admin, "PW=${{ pw }}\n", dataId=name, **fields))
        done(publish_template(admin, "PW=${{ pw }}\n", dataId=name))
    done(admin.publish("PW=1\n", dataId="plain.env"))
    assert admin.do("GET", "/nacos/v3/admin/cs/config", **KEY | {"dataId": "plain.env"})["type"] == "text"
    assert "prod/G/old.env:1" in refusal(set_value(admin, "pw", "ab #c9"))
    done(set_value(admin, "pw", "ab #c9", **FORCE))
    contents = [served(admin, dataId=each) for each in ("new.env", ".env.local", "old.env")]
    assert contents == ["PW='ab #c9'\n", "PW='ab #c9'\n", "PW=ab #c9\n"]


@pytest.mark.confirms("plain-secret")
def test_embedding_program_needs_force(admin, server):
    done(set_value(admin, "pw", UNFIT))
    publish = partial(server._running.node.config.publish, "b.yml", TEMPLATE, namespace="prod", values=True)
    with pytest.raises(InvalidParameter, match="cannot carry"):
        server._background.wait_for(publish())
    assert server._background.wait_for(publish(force=True))
