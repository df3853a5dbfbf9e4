"""Who meets objections, and what a confirmation does not do."""

import zipfile
from functools import partial

import pytest

import nacos_core
from nacos_core.errors import Busy
from nacos_core.features.config.api import copies
from nacos_core.features.config.tasks.verdicts import Verdicts
from nacos_core.formats.validation.schema import SLOW_BYTES_MAX
from objections.tables import BROKEN, KEYS, LONG_BROKEN, MAVEN, REFERRING, TOMORROW
from support import stopped
from support.commands import Commands
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection, call_http

POOL = '{"properties": {"pool": {"type": "integer", "maximum": 100}}}'
V1 = "/nacos/v1/cs/configs"


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


@pytest.fixture
def team():
    """Yield an administrator and ann, who may read and write everything."""
    with stopped.server(auth=True) as server, server.client(request_timeout_seconds=PATIENCE_S) as admin:
        admin.users.create("ann", "password of ann")
        admin.roles.grant("writers", "ann")
        admin.permissions.grant("writers", "public:*:*", "rw")
        with server.client(username="ann", password="password of ann", request_timeout_seconds=PATIENCE_S) as ann:
            yield admin, ann


def publish(server, data_id, content, headers=None, **more):
    form = {"dataId": data_id, "group": "DEFAULT_GROUP", "content": content, **more}
    return call_http(server.port, "POST", V1, form=form, headers=headers)


def codes_of(write):
    with pytest.raises(nacos_core.Objected) as raised:
        write()
    return sorted(each.code for each in raised.value.objections)


def pack(path, *names):
    with zipfile.ZipFile(path, "w") as files:
        for each in names:
            files.writestr(f"DEFAULT_GROUP/{each}", "imported")
    return path


def test_nacos_clients_get_the_answers_of_nacos(server, client):
    for data_id, content in (("a.yaml", KEYS), ("a.yaml", "a=5"), ("a.yaml", BROKEN), ("cipher-a", REFERRING)):
        assert publish(server, data_id, content, tenant="prdo").text == "true"
        client.config.publish(data_id, content)


def test_one_answer_has_all_objections_and_each_needs_its_code(client):
    client.config.set("a.yaml", KEYS)
    client.config.set("a.yaml", KEYS + "a: 1\n", at=TOMORROW)
    assert codes_of(lambda: client.config.set("a.yaml", "a: [", typed="text")) == [
        "ends-change",
        "invalid-syntax",
        "replaces-content",
    ]
    assert codes_of(
        lambda: client.config.set("a.yaml", "a: [", typed="text", force=["ends-change", "invalid-syntax"])
    ) == ["replaces-content"]
    with pytest.raises(nacos_core.SettingsError, match="codes of objections"):
        client.config.set("a.yaml", "a: [", force="false")


def test_refusal_shows_each_cause_of_a_code(client, tmp_path):
    client.values.set("word", "hunter-two", secret=True)
    client.config.set("t.ini", "[db]\nword = ${{ word }}\n", values=True)
    with pytest.raises(nacos_core.Objected, match=r"white space.*placeholder.*cannot carry"):
        client.values.set("word", "a${b}Zk39 ", secret=True)
    with zipfile.ZipFile(tmp_path / "all.zip", "w") as files:
        for number in range(101):
            files.writestr(f"G/a{number}.yaml", BROKEN)
        files.writestr("G/z.yaml", "db:\n  url:h2\n")
    with pytest.raises(nacos_core.Objected, match=r"would miss settings in \S*z\.yaml"):
        client.config.import_archive(tmp_path / "all.zip")


def test_byte_order_mark_of_json_is_named(client):
    with pytest.raises(nacos_core.Objected, match="byte-order mark"):
        client.config.set("a.json", "\ufeff[1]")


def test_function_decides_on_the_objections(client):
    assert codes_of(lambda: client.config.set("a.yaml", BROKEN, force=lambda objections: False)) == ["invalid-syntax"]
    assert client.config.set("a.yaml", BROKEN, force=lambda objections: len(objections) == 1).state == "done"


def test_content_that_is_not_checked_in_time_is_not_written(server):
    answer = publish(server, "a.yaml", LONG_BROKEN.removesuffix(BROKEN), {"Nacos-Receipt": "0"})
    assert (answer.status, "still checking a.yaml" in answer.text) == (503, True)
    assert server.config.get("a.yaml") is None


def test_force_skips_neither_a_review_nor_a_right(team):
    admin, ann = team
    admin.namespaces.protect("public")
    with pytest.raises(nacos_core.ServerRefused, match="protected"):
        ann.config.set("a.yaml", BROKEN, force=True)
    with pytest.raises(nacos_core.AccessDenied):
        ann.config.set("a.yaml", BROKEN, override="why", force=True)
    assert codes_of(lambda: ann.config.set("a.yaml", BROKEN, review="why")) == ["invalid-syntax"]
    assert list(admin.changes.list()) == []
    assert ann.config.set("a.yaml", BROKEN, review="why", force=True).state == "open"
    assert admin.config.get("a.yaml") is None


def test_approval_that_would_abort_a_rollout_needs_a_confirmation(team):
    admin, ann = team
    admin.config.set("a.yaml", KEYS)
    rollout = admin.keys.set("a.yaml", "pool", 9, steps=[5, 100])
    request = ann.config.set("a.yaml", KEYS + "a: 1\n", review="why")
    assert codes_of(lambda: admin.changes.approve(request, revision=1)) == ["ends-change"]
    assert admin.changes.get(rollout).change.is_open
    assert admin.changes.approve(request, revision=1, force=True).state == "applied"


def test_plan_lists_the_objections_of_client_and_node_beside_its_errors(server, client, tmp_path):
    client.namespaces.create("prod")
    (tmp_path / "configs").mkdir()
    for name, content in {"a.yaml": "db:\n  url:h2\n", "b.yaml": REFERRING, "c.yaml": BROKEN}.items():
        (tmp_path / "configs" / name).write_text(content)
    with server.client(namespace="prod") as prod:
        plan = prod.config.plan(tmp_path)
        with pytest.raises(nacos_core.PlanRefused, match=r"(?s)b\.yaml is no template.*c\.yaml"):
            prod.config.apply(tmp_path)
    assert [(each.code, each.item[-6:]) for each in plan.objections] == [
        ("unfilled-reference", "b.yaml"),
        ("invalid-syntax", "a.yaml"),
        ("unknown-namespace", ""),
    ]


def test_objections_to_a_common_file_name_namespaces_and_references(client, tmp_path):
    (configs := tmp_path / "common/shop/configs").mkdir(parents=True)
    (configs.parent / "namespaces.yaml").write_text("[dev, prod]")
    (configs / "a.yaml").write_text("a: ${{ a }}\nb: ${{ shop/b | url }}  # or ${{ c }}\n")
    assert [each.text for each in client.config.plan(tmp_path).objections] == [
        f"{each}/DEFAULT_GROUP/a.yaml is no template, so clients would get "
        "${{ a }}, ${{ shop/b|url }} as it is written"
        for each in ("dev", "prod")
    ]


def test_stored_fault_is_excused_only_for_a_user_who_may_see_it():
    """Otherwise the answer would tell a mere writer whether a guess resembles the stored content."""
    with stopped.server(auth=True) as server, server.client(request_timeout_seconds=PATIENCE_S) as admin:
        admin.config.publish("a.yaml", MAVEN, type="yaml")
        admin.users.create("ann", "password of ann")
        admin.roles.grant("writers", "ann")
        admin.permissions.grant("writers", "public:*:*", "w")
        with server.client(username="ann", password="password of ann", request_timeout_seconds=PATIENCE_S) as ann:
            assert codes_of(lambda: ann.config.set("a.yaml", MAVEN)) == ["invalid-syntax"]
            admin.permissions.grant("writers", "public:*:*", "r")
            assert ann.config.set("a.yaml", MAVEN + "a: 1\n").state == "done"


def test_promotion_of_a_password_needs_a_confirmation(server, client):
    server.config.publish("db.yaml", "host: a\npassword: hunter-two\n", namespace="dev")
    client.config.set("db.yaml", "host: b\n")
    assert codes_of(lambda: client.config.promote("db.yaml", ["password"], source="dev")) == ["plain-secret"]
    assert client.config.promote("db.yaml", ["host"], source="dev").state == "done"
    client.config.set("db.yaml", "host: c\n", at=TOMORROW)
    promote = partial(client.config.promote, "db.yaml", ["password"], source="dev")
    assert codes_of(promote) == ["ends-change", "plain-secret"]
    assert promote(force=["ends-change", "plain-secret"]).state == "done"


# --- schemas


def test_attached_schema_holds_for_all_writers_despite_force(server, client):
    first = client.config.set("a.yaml", "pool: 500\n")
    client.config.set("a.yaml", "pool: 5\n", schema=POOL)
    writes = (
        lambda: client.config.set("a.yaml", "pool: 500\n", force=True),
        lambda: client.config.set("a.yaml", "pool: 500\n", at=TOMORROW, force=True),
        lambda: client.config.publish("a.yaml", "pool: 500\n"),
        lambda: client.keys.set("a.yaml", "pool", 500, force=True),
        lambda: client.gray.start("a.yaml", "pool: 500\n", percent=5, force=True),
        lambda: client.config.roll_back("a.yaml", first, force=True),
        lambda: server.config.publish("a.yaml", "pool: 500\n"),
    )
    for write in writes:
        with pytest.raises(nacos_core.NacosCoreError, match="does not conform to its schema"):
            write()
    assert server.config.get("a.yaml").text == "pool: 5\n"


def test_attached_schema_holds_on_the_fast_path(node):
    """Unlike a server for tests, this node takes plain publications in batches."""
    assert publish(node, "a.yaml", "pool: 5\n", schema=POOL).status == 200
    assert publish(node, "a.yaml", "pool: 500\n").status == 400
    with GrpcConnection(node.grpc_port) as connection:
        connection.set_up()
        fields = {"dataId": "a.yaml", "group": "DEFAULT_GROUP", "content": "pool: 500\n"}
        assert "does not conform" in connection.call("ConfigPublishRequest", fields).body["message"]
    assert publish(node, "a.yaml", "pool: 6\n").status == 200


def test_remark_of_nacos_in_the_place_of_a_schema_checks_nothing(server, client):
    assert publish(server, "a.yaml", "pool: 5\n", schema="{see the wiki").status == 200
    assert client.config.set("a.yaml", "pool: 500\n").state == "done"
    assert client.config.schema("a.yaml").why_not_enforced == "it is no JSON Schema"


# --- imports


def test_import_writes_nothing_if_its_policy_stops_at_one(server, client, tmp_path):
    client.config.publish("m", "stored")
    archive = pack(tmp_path / "all.zip", "a", "m", "z")
    assert "DEFAULT_GROUP/m exists already" in Commands(server.url).refused("config", "import", archive, "--force")
    assert [each.data_id for each in client.config.list()] == ["m"]


def test_import_is_one_entry_of_the_log_and_one_change(server, client, tmp_path, monkeypatch):
    client.config.publish("m", "stored")
    monkeypatch.setattr(copies.copies, "write", None)  # it writes one by one
    change = client.config.import_archive(pack(tmp_path / "all.zip", "a", "m", "z"), policy="overwrite")
    assert (change.details.succ_count, client.changes.get(change).change.kind) == (3, "import")
    client.changes.undo(change)
    assert [(each.data_id, client.config.get(each.data_id).content) for each in client.config.list()] == [
        ("m", "stored")
    ]


def test_import_beyond_one_entry_needs_a_confirmation(client, tmp_path, monkeypatch):
    monkeypatch.setattr(copies, "CHANGES_COUNT_MAX", 2)
    archive = pack(tmp_path / "all.zip", "a", "m", "z")
    assert codes_of(lambda: client.config.import_archive(archive)) == ["not-atomic"]
    with pytest.raises(nacos_core.Objected, match="cannot be undone"):
        client.config.import_archive(archive)
    assert client.config.import_archive(archive, force=["not-atomic"]).details.succ_count == 3


def test_import_creates_a_namespace_only_after_a_confirmation(server, tmp_path):
    archive = pack(tmp_path / "all.zip", "a")
    with server.client(namespace="prdo", request_timeout_seconds=PATIENCE_S) as client:
        assert codes_of(lambda: client.config.import_archive(archive)) == ["unknown-namespace"]
        broken = pack(tmp_path / "broken.zip", "a.json")
        assert codes_of(lambda: client.config.import_archive(broken)) == ["invalid-syntax", "unknown-namespace"]
        assert [each.id for each in client.namespaces.list()] == ["public"]
        assert client.config.import_archive(archive, force=True).state == "done"


def test_client_repeats_a_write_while_the_server_is_busy(client, monkeypatch):
    find, refusals = Verdicts.find, [Busy("too many contents wait")] * 2

    async def refuse_first(*arguments):
        if refusals:
            raise refusals.pop()
        return await find(*arguments)

    monkeypatch.setattr(Verdicts, "find", refuse_first)
    assert client.config.set("a.yaml", "pool: 5\n", schema=POOL).state == "done"
    refusals += [Busy("too many contents wait")] * 2
    client.config.publish("a.yaml", "pool: 6\n")
    assert (refusals, client.config.get("a.yaml").content) == ([], "pool: 6\n")


def test_yaml_beyond_the_limit_is_not_taken_for_valid(client, tmp_path):
    content = "a: 1\n" + "#" * SLOW_BYTES_MAX
    assert codes_of(lambda: client.config.set("a.yaml", content)) == ["invalid-syntax"]
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/a.yaml").write_text(content)
    assert "the limit for yaml is 3145728" in client.config.plan(tmp_path).errors[0]
