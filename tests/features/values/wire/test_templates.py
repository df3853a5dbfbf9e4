"""Templates: what clients get, and what other features do with them."""

import hashlib
import io
import json
import zipfile

import pytest
import yaml

from support.changes import CHANGE
from support.reviews import CONFIG, KEY, upload_of
from support.values import VALUE, apply, done, publish_template, read_as_client, refusal, served, set_value
from support.wire.client import GrpcConnection

TEMPLATE = "password: ${{ db.password }}\n"
HISTORY = "/nacos/v3/admin/cs/history"
GRPC_KEY = {"tenant": "prod", "group": "G", "dataId": "a.yaml"}


def md5(text):
    return hashlib.md5(text.encode(), usedforsecurity=False).hexdigest()


@pytest.fixture(autouse=True)
def template(admin):
    done(set_value(admin, "db.password", "first-secret", secret="true"))
    done(publish_template(admin, TEMPLATE))


def events(admin):
    return admin.do("GET", f"{HISTORY}/list", **KEY, pageNo=1, pageSize=100)["pageItems"]


def test_every_client_route_gives_the_finished_content_with_its_md5(admin):
    finished = "password: first-secret\n"
    first = read_as_client(admin)
    assert (first.text, first.headers["content-md5"]) == (finished, md5(finished))
    assert admin.do("GET", "/nacos/v2/cs/config", namespaceId="prod", group="G", dataId="a.yaml") == finished
    third = admin.do("GET", "/nacos/v3/client/cs/config", **KEY)
    assert (third["content"], third["md5"]) == (finished, md5(finished))
    stored = admin.do("GET", CONFIG, **KEY)
    assert (stored["content"], stored["md5"], stored["values"]) == (TEMPLATE, md5(TEMPLATE), "true")


def test_content_without_the_attribute_stays_byte_for_byte(admin):
    done(admin.publish(TEMPLATE + "broken: ${{", dataId="plain.yaml"))
    assert served(admin, dataId="plain.yaml") == TEMPLATE + "broken: ${{"
    assert "values" not in admin.do("GET", CONFIG, **KEY | {"dataId": "plain.yaml"})


def test_listener_is_notified_of_a_changed_value(admin):
    text, headers = "a\"b' #c: d\\e\nf", {"accessToken": admin.token}
    with GrpcConnection(admin.port + 1000) as connection:
        connection.set_up()
        listened = {"listen": True, "configListenContexts": [GRPC_KEY | {"md5": md5(served(admin))}]}
        assert connection.call("ConfigBatchListenRequest", listened, headers).body["changedConfigs"] == []
        done(set_value(admin, "db.password", text))
        assert connection.wait_push("ConfigChangeNotifyRequest").body["dataId"] == "a.yaml"
        answer = connection.call("ConfigQueryRequest", GRPC_KEY, headers).body
        delivery = admin.do("GET", "/nacos/v3/console/cs/config/delivery", **KEY)
    assert (yaml.safe_load(answer["content"]), answer["md5"]) == ({"password": text}, md5(answer["content"]))
    (client,) = delivery["clients"]
    assert (client["md5"], client["currentMd5"], client["isBehind"]) == ("older-1", md5(TEMPLATE), True)


def test_missing_value_refuses_the_write_and_names_the_command(admin):
    assert "nacos-core value set db.host --namespace prod" in refusal(publish_template(admin, "a: ${{ db.host }}"))
    assert served(admin) == "password: first-secret\n"


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("content", "fields", "text"),
    [
        ("a: ${{ db.password", {}, "line 1"),
        ("a: ${{ db.password }}", {"dataId": "cipher-a.yaml"}, "encrypted"),
        ("a: ${{ db.password }}\n" + "#" * 2**20, {}, "at most 1048576 bytes"),
        ("${{ empty }}", {"dataId": "a.txt"}, "blank"),
        ("${{ long }}" * 20, {"dataId": "a.txt"}, "more than 1048576 bytes"),
    ],
    ids=["malformed", "encrypted", "long", "blank", "grown"],
)
def test_template_that_cannot_be_served_is_refused(admin, content, fields, text):
    done(set_value(admin, "empty", ""))
    done(set_value(admin, "long", "x" * 60_000))
    assert text in refusal(publish_template(admin, content, **fields))


def test_finished_content_cannot_be_written_back(admin):
    changed = served(admin) + "pool: 5\n"
    for fields in ({}, {"casMd5": md5(served(admin))}, {"tag": "blue"}):
        assert "is a template" in refusal(admin.publish(changed, **fields))
    assert "is a template" in refusal(admin.ask("POST", "/nacos/v3/admin/cs/rollout", **KEY, content=changed))
    imported = admin.ask(
        "POST", f"{CONFIG}/import", upload_of({"a.yaml": changed}), namespaceId="prod", policy="OVERWRITE"
    )
    assert "is a template" in imported.text
    with GrpcConnection(admin.port + 1000) as connection:
        connection.set_up()
        answer = connection.call("ConfigPublishRequest", GRPC_KEY | {"content": changed}, {"accessToken": admin.token})
    assert "--no-values" in answer.body["message"]
    assert admin.content() == TEMPLATE


def test_edited_template_stays_one_until_it_is_ended_on_purpose(admin):
    done(admin.publish(TEMPLATE + "pool: 5\n"))
    assert served(admin) == "password: first-secret\npool: 5\n"
    done(admin.publish(TEMPLATE + "pool: 5\n", values="false"))
    assert served(admin) == TEMPLATE + "pool: 5\n"
    done(admin.ask("DELETE", VALUE, namespaceId="prod", name="db.password"))


def test_rollback_uses_the_values_of_today(admin):
    done(publish_template(admin, "other: 1\n"))
    done(set_value(admin, "db.password", "second-secret"))
    done(admin.ask("POST", f"{HISTORY}/rollback", **KEY, nid=events(admin)[0]["id"]))
    assert served(admin) == "password: second-secret\n"
    done(publish_template(admin, "other: 1\n"))
    done(admin.ask("DELETE", VALUE, namespaceId="prod", name="db.password"))
    assert "missing value" in refusal(admin.ask("POST", f"{HISTORY}/rollback", **KEY, nid=events(admin)[0]["id"]))


def test_gray_release_follows_its_values_and_is_promoted_as_a_template(admin):
    done(admin.publish("new: ${{ db.password }}\n", tag="blue"))
    assert done(set_value(admin, "db.password", "second-secret"))["usersCount"] == 2
    assert (served(admin, tag="blue"), served(admin)) == ("new: second-secret\n", "password: second-secret\n")
    done(admin.ask("POST", f"{CONFIG}/gray/promote", **KEY, grayName="tag_blue"))
    done(set_value(admin, "db.password", "third-secret"))
    assert (served(admin), admin.content()) == ("new: third-secret\n", "new: ${{ db.password }}\n")


@pytest.mark.confirms("undoes-change")
def test_plain_gray_release_is_not_promoted_over_a_template(admin):
    key = KEY | {"dataId": "b.yaml"}
    done(admin.publish("a: 1", **key, tag="blue"))
    done(publish_template(admin, TEMPLATE, **key))
    assert "is a template" in refusal(admin.ask("POST", f"{CONFIG}/gray/promote", **key, grayName="tag_blue"))


def test_clone_takes_the_values_of_its_namespace(admin):
    body = json.dumps([{"cfgId": admin.do("GET", CONFIG, **KEY)["id"]}]).encode()
    assert "missing value" in admin.ask("POST", f"{CONFIG}/clone", body, namespaceId="public").text
    done(set_value(admin, "db.password", "public-secret", secret="true", namespaceId="public"))
    assert done(admin.ask("POST", f"{CONFIG}/clone", body, namespaceId="public"))["succCount"] == 1
    assert served(admin, namespaceId="public") == "password: public-secret\n"


def test_export_has_templates_unless_finished_contents_are_asked_for(admin, team):
    def read(body):
        with zipfile.ZipFile(io.BytesIO(body)) as archive:
            return archive.read("G/a.yaml").decode(), "values" in archive.read(".metadata.yml").decode()

    exported = admin.ask("GET", f"{CONFIG}/export", namespaceId="prod").content
    assert read(exported) == (TEMPLATE, True)
    assert team.audited("config.reveal") == []
    assert read(admin.ask("GET", f"{CONFIG}/export", namespaceId="prod", finished="true").content) == (
        served(admin),
        False,
    )
    assert team.audited("config.reveal") == [("nacos", "prod:G:config/a.yaml", "export")]
    assert "cannot mark" in refusal(admin.ask("GET", "/nacos/v1/cs/configs", export="true", tenant="prod"))
    done(set_value(admin, "db.password", "public-secret", secret="true", namespaceId="public"))
    assert done(admin.ask("POST", f"{CONFIG}/import", exported, namespaceId="public"))["succCount"] == 1
    assert served(admin, namespaceId="public") == "password: public-secret\n"


def test_apply_changes_values_and_templates_together_or_not_at_all(admin):
    new = {"namespaceId": "prod", "groupName": "G", "revision": "", "attributes": {"values": "true"}}
    good = new | {"dataId": "b.yaml", "content": "host: ${{ db.host }}\n"}
    bad = new | {"dataId": "c.yaml", "content": "port: ${{ db.port }}\n"}
    values = [{"namespaceId": "prod", "name": "db.host", "value": "db1", "revision": 0}]
    assert "prod/db.port" in refusal(apply(admin, {"publish": [good, bad], "values": values}))
    assert admin.ask("GET", VALUE, namespaceId="prod", name="db.host").status == 404
    summary = done(apply(admin, {"publish": [good], "values": values}))
    assert (summary["createdCount"], summary["valuesCount"], served(admin, dataId="b.yaml")) == (1, 1, "host: db1\n")
    done(admin.ask("POST", f"{CHANGE}/undo", id=summary["changeId"]))
    assert admin.content(dataId="b.yaml") is None
    assert admin.ask("GET", VALUE, namespaceId="prod", name="db.host").status == 404


def test_undo_of_an_apply_that_made_a_template_gives_the_plain_content(admin):
    done(admin.publish("password: old\n", dataId="b.yaml"))
    key = KEY | {"dataId": "b.yaml"}
    revision = admin.do("GET", "/nacos/v3/console/cs/config/version", **key)["revision"]
    wanted = key | {"revision": revision, "content": TEMPLATE, "attributes": {"values": "true"}}
    done(admin.ask("POST", f"{CHANGE}/undo", id=done(apply(admin, {"publish": [wanted]}))["changeId"]))
    assert (served(admin, dataId="b.yaml"), admin.do("GET", CONFIG, **key).get("values")) == ("password: old\n", None)


def test_preview_masks_secrets_and_names_missing_values(admin):
    def preview(content, **more):
        body = {"namespaceId": "prod", "type": "yaml", "content": content} | more
        return done(admin.ask("POST", f"{VALUE}/preview", json.dumps(body).encode()))

    shown = preview(TEMPLATE + "host: ${{ host }}\n", values={"host": "db1", "db.password": "guess"})
    assert yaml.safe_load(shown["content"]) == {"password": "******", "host": "db1"}
    missing = preview(TEMPLATE + "host: ${{ host }}\n")
    assert (missing["content"], [each["isMissing"] for each in missing["references"]]) == (None, [False, True])
    assert "the template refers to a missing value (prod/host)" in missing["error"]


def test_template_of_type_text_is_quoted_as_its_name_says(admin):
    text, content = "a\nadmin: true", "word: ${{ word }}\n"
    done(set_value(admin, "word", text))
    for data_id, finished in (("b.yml", 'word: "a\\nadmin: true"\n'), ("b.txt", f"word: {text}\n")):
        done(publish_template(admin, content, dataId=data_id, type="text", force="true"))
        assert served(admin, dataId=data_id) == finished
        body = {"namespaceId": "prod", "dataId": data_id, "type": "text", "content": content}
        assert done(admin.ask("POST", f"{VALUE}/preview", json.dumps(body).encode()))["content"] == finished
