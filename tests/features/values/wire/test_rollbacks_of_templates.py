"""A rollback to a version from before an extraction brings a retired password back only if it is asked to."""

import pytest

from features.changes.review.wire.test_review import OPEN
from features.values.wire.test_templates import HISTORY, events
from support.changes import list_changes, undo
from support.reviews import CONFIG, KEY, REQUEST, id_of
from support.values import done, publish_template, refusal, served, set_value

PLAIN, TEMPLATE = "password: Retired-1\n", "password: ${{ pw }}\n"


def extract(admin, template=TEMPLATE):
    done(set_value(admin, "pw", "Retired-1", secret="true"))
    done(publish_template(admin, template))
    done(set_value(admin, "pw", "Present-2"))


def roll_back(user, event, path=HISTORY, **fields):
    return user.ask("POST", f"{path}/rollback", **KEY, nid=event["id"], **fields)


@pytest.mark.sweep(2)
@pytest.mark.parametrize("path", [HISTORY, "/nacos/v3/console/cs/history"])
@pytest.mark.parametrize("number", [0, -1], ids=["replaced version", "first version"])
@pytest.mark.parametrize("is_removed", [False, True])
def test_plain_version_needs_a_confirmation(admin, path, number, is_removed):
    done(admin.publish(PLAIN))
    extract(admin)
    event = events(admin)[number]
    if is_removed:
        done(admin.ask("DELETE", CONFIG, **KEY))
    for fields in ({}, {"values": "true"}, OPEN):
        assert "--no-values (parameter values=false)" in refusal(roll_back(admin, event, path, **fields))
    assert admin.content() == (None if is_removed else TEMPLATE)
    done(roll_back(admin, event, path, values="false"))
    assert served(admin) == (PLAIN if number == 0 else "threads: 1\n")


@pytest.mark.parametrize(
    ("line", "status"), [(PLAIN, 400), ("odd: Retired-1\n", 400), ("other: ${{ host }}\n", 200), ("", 200)]
)
@pytest.mark.thorough
def test_earlier_template_needs_one_only_if_it_has_a_secret_of_its_own(admin, line, status):
    done(set_value(admin, "host", "db1"))
    done(publish_template(admin, "host: ${{ host }}\n" + line))
    extract(admin, "host: ${{ host }}\n" + TEMPLATE)
    assert roll_back(admin, events(admin)[0]).status == status


def test_undo_of_an_extraction_by_hand_waits_for_the_undo_of_the_rotation(admin):
    done(admin.publish(PLAIN))
    extract(admin)
    rotation, extraction, *_ = (each["changeId"] for each in list_changes(admin))
    assert "prod/pw, whose retired text prod/G/a.yaml would get back" in refusal(undo(admin, extraction))
    done(undo(admin, rotation))
    done(undo(admin, extraction))
    assert admin.content() == PLAIN


def test_request_is_not_renewed_across_an_extraction(admin, team):
    for content in (PLAIN, PLAIN + "pool: 2\n"):
        done(admin.publish(content))
    id = id_of(roll_back(team.ann, events(admin)[0], **OPEN))
    extract(admin)
    assert "--no-values and --request change-" in refusal(team.ann.ask("PUT", REQUEST, id=id, renew="true"))
