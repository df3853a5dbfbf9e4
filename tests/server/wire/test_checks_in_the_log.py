"""A write is checked again if another one comes between its checks and its entry. A dry run has the same checks."""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import httpx
import pytest

import nacos_core
from nacos_core.features.config.commands import PublishConfig
from nacos_core.replication.commands import encode
from nacos_core.server import writes
from nacos_core.server.writes import Writes
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.forks import run_command
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

NAME = "app.yaml"
KEY = ("public", "DEFAULT_GROUP", NAME)
SCHEMA = json.dumps({"properties": {"pool": {"minimum": 0}}})
BROKEN = "pool: [1\nlevel: 1\n"


@pytest.fixture
def between(monkeypatch):
    """Each of these commands reaches the log just before the next entry of a write, which has passed all its checks."""
    commands, append, propose_batch = [], Writes._append, Writes.propose_batch

    def overtake(self):
        if commands:
            self._raft.propose(encode(commands.pop(0)), lambda result: None)

    def append_later(self, write):
        if write.origin in ("request", "client", "embedded"):
            overtake(self)
        append(self, write)

    def propose_later(self, batch):
        if not batch.is_of_own_writer:
            overtake(self)
        return propose_batch(self, batch)

    monkeypatch.setattr(Writes, "_append", append_later)
    monkeypatch.setattr(Writes, "propose_batch", propose_later)
    return commands


@pytest.fixture
def server(between):
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client(request_timeout_seconds=PATIENCE_S) as opened:
        opened.config.set(NAME, "pool: 1\nlevel: 1\n")
        yield opened


def publication(content, key=KEY, **more):
    return PublishConfig(*key, content.encode(), "yaml", **more)


def post(server, path, headers=None, **form):
    return httpx.post(f"http://{server.address}/nacos{path}", data=form, headers=headers)


def publish_as_nacos(server, content, **more):
    response = post(server, "/v1/cs/configs", dataId=NAME, group=KEY[1], content=content, **more)
    if response.status_code != 200:
        raise nacos_core.ServerRefused(response.text)


VIOLATIONS = {
    "batch": lambda server, _: publish_as_nacos(server, "pool: -1\n"),
    "attribute": lambda server, _: publish_as_nacos(server, "pool: -1\n", desc="not plain"),
    "publish": lambda _, client: client.config.publish(NAME, "pool: -1\n"),
    "set": lambda _, client: client.config.set(NAME, "pool: -1\nlevel: 1\n"),
    "gray": lambda _, client: client.gray.start(NAME, "pool: -1\nlevel: 1\n", percent=5),
    "schedule": lambda _, it: it.config.set(NAME, "pool: -1\nlevel: 1\n", at=datetime.now(UTC) + timedelta(days=1)),
    "embedded": lambda server, _: server.config.publish(NAME, "pool: -1\n"),
}


@pytest.mark.parametrize("name", VIOLATIONS)
def test_schema_that_comes_first_refuses_the_write(name, server, client, between):
    between.append(publication("pool: 2\n", schema=SCHEMA))
    with pytest.raises(nacos_core.NacosCoreError, match="schema"):
        VIOLATIONS[name](server, client)
    assert [each.change_id for each in client.changes.list()] == ["change-2", "change-1"]


def test_encryption_that_comes_first_refuses_a_plain_text(server, between):
    between.append(publication("0a1b", key=(*KEY[:2], "cipher-a"), encrypted_data_key="key"))
    response = post(server, "/v1/cs/configs", dataId="cipher-a", group=KEY[1], content="plain")
    assert (response.status_code, "is encrypted" in response.text) == (400, True)


def test_new_template_with_a_schema_refuses_a_value(client, between):
    client.values.set("pool", "1")
    between.append(publication("pool: ${{ pool }}\n", schema=SCHEMA).with_values("true", None))
    with pytest.raises(nacos_core.ServerRefused, match="schema"):
        client.values.set("pool", "-1")
    assert client.config.get(NAME).content == "pool: 1\n"


def test_schema_that_comes_first_refuses_the_renewal_of_a_schedule(client, between):
    planned = client.config.set(NAME, "pool: -1\nlevel: 1\n", at=datetime.now(UTC) + timedelta(days=1))
    client.config.publish(NAME, "pool: 2\n")
    between.append(publication("pool: 3\n", schema=SCHEMA))
    with pytest.raises(nacos_core.ServerRefused, match="schema"):
        client.changes.renew(planned)


def test_fault_that_was_fixed_meanwhile_is_new_again(client, between):
    client.config.publish(NAME, BROKEN)
    between.append(publication("pool: 1\nlevel: 1\n"))
    with pytest.raises(nacos_core.Objected, match="not valid yaml"):
        client.config.set(NAME, BROKEN.replace("level: 1", "level: 2"))


def test_frequent_publications_do_not_keep_a_schema_from_being_attached(client, between):
    between += (publication(f"pool: -{each}\n") for each in range(1, 4))
    client.config.set(NAME, "pool: 5\nlevel: 1\n", schema=SCHEMA)
    assert (len(between), client.config.get(NAME).content) == (2, "pool: 5\nlevel: 1\n")


def test_write_that_always_comes_second_ends_with_a_conflict(server, client, between, monkeypatch):
    monkeypatch.setattr(writes, "CHECKS_COUNT_MAX", 3)
    between += (publication(f"pool: {each}\n") for each in range(5))
    typed = {"Nacos-Receipt": "1000"}
    response = post(server, "/v3/admin/cs/config", typed, dataId=NAME, groupName=KEY[1], content="a: '******'\nb: 1\n")
    assert (response.status_code, "came first 3 times" in response.text, len(between)) == (409, True, 2)


def test_second_writer_who_has_seen_a_namespace_gets_a_conflict(server, client, monkeypatch):
    """Both pass their checks before either entry is applied."""
    client.namespaces.create("dev")
    url = f"http://{server.address}/nacos/v3/{{}}console/core/namespace"
    form = {"namespaceId": "dev", "namespaceName": "first"}
    seen = httpx.put(url.format("console/forecast/"), data=form).json()["data"]["seen"]
    held, append = [], Writes._append

    def append_both(self, write):
        held.append(write)
        if len(held) == 2:
            for each in held:
                append(self, each)

    monkeypatch.setattr(Writes, "_append", append_both)
    with ThreadPoolExecutor() as pool:
        forms = [form, form | {"namespaceName": "second"}]
        answers = pool.map(lambda it: httpx.put(url.format(""), data=it, headers={"Nacos-Seen": seen}), forms)
        assert sorted(each.status_code for each in answers) == [200, 409]


@pytest.fixture
def protected():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running, running.client() as opened:
        opened.config.set(NAME, "pool: 1\nlevel: 1\n", schema=SCHEMA)
        opened.values.set("v", "1")
        opened.config.set("template.yaml", "v: ${{ v }}\n", values=True)
        yield running, opened


DRY_RUNS = {
    "key": lambda client, **more: client.keys.set(NAME, "pool", 2, **more),
    "value": lambda client, **more: client.values.set("v", "2", **more),
    "undo": lambda client, **more: client.changes.undo("change-1", **more),
}


@pytest.mark.parametrize("name", DRY_RUNS)
def test_dry_run_gets_the_refusal_of_the_real_write(name, protected):
    client, write = protected[1], DRY_RUNS[name]
    client.namespaces.protect("public")
    with pytest.raises(nacos_core.ClientError, match="is protected") as real:
        write(client)
    with pytest.raises(real.type) as dry:
        write(client, dry_run=True)
    assert str(dry.value) == str(real.value)
    assert write(client, dry_run=True, review="why").state == "checked"
    assert not any(each.is_open for each in client.changes.list())


@pytest.mark.parametrize("is_dry_run", [False, True])
@pytest.mark.parametrize("terms", [{}, {"review": "why"}, {"at": datetime.now(UTC) + timedelta(days=1)}])
def test_undo_that_the_members_would_refuse_is_not_stored_for_later(terms, is_dry_run, protected):
    with pytest.raises(nacos_core.ServerRefused, match="the value public/v is in use"):
        protected[1].changes.undo("change-2", dry_run=is_dry_run, **terms)


ROUTES = ["POST config", "PUT config/metadata", "POST history/rollback", "POST config/clone", "DELETE config/beta"]


@pytest.mark.parametrize("route", ROUTES)
def test_route_has_a_forecast_and_never_ignores_the_wish_for_one(route, protected):
    (server, client), (method, path) = protected, route.split()
    client.config.set(NAME, "pool: 2\nlevel: 1\n")
    client.gray.start(NAME, "pool: 3\nlevel: 1\n", ips=["10.0.0.1"])
    login = {"username": "nacos", "password": ADMINISTRATOR_PASSWORD}
    named = {"dataId": NAME, "groupName": "DEFAULT_GROUP", "namespaceId": "public", **login}
    stored = httpx.get(f"http://{server.address}/nacos/v3/admin/cs/config", params=named).json()["data"]
    named |= {
        "content": "pool: 4",
        "desc": "new",
        "nid": list(client.config.history(NAME))[-1].id,
        "policy": "OVERWRITE",
    }
    body = [{"configId": stored["id"], "targetDataId": "copy.yaml"}] if "clone" in path else None

    def send(prefix, **more):
        url = f"http://{server.address}/nacos/v3/{prefix}admin/cs/{path}"
        return httpx.request(method, url, params=named | more, json=body)

    before = list(client.changes.list())
    assert send("console/forecast/").json()["data"]["seen"] not in ("", "none")
    assert (send("", dryRun="true").status_code, list(client.changes.list())) == (400, before)
    client.namespaces.protect("public")
    dry, real = send("console/forecast/"), send("")
    assert (dry.status_code, dry.json(), "is protected" in real.text) == (real.status_code, real.json(), True)


def test_plan_has_the_refusal_of_a_schema(protected, tmp_path):
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs" / NAME).write_text("pool: -1\nlevel: 1\n")
    plan = protected[1].config.plan(tmp_path)
    assert any("schema" in each for each in (*plan.errors, *plan.warnings))


@pytest.mark.parametrize("terms", [{}, {"steps": [50, 100]}, {"review": "why"}])
@pytest.mark.parametrize("force", [True, ["invalid-syntax", "empties"]])
def test_change_and_audit_log_record_the_overridden_codes(force, terms, protected):
    server, client = protected
    client.config.set("other.yaml", "a: 1\nb: 1\n", force=force)
    made = client.config.set("other.yaml", BROKEN, force=force, **terms)
    assert [(it.change_id, it.forced) for it in client.changes.list() if it.forced] == [(made.id, ["invalid-syntax"])]
    login = post(server, "/v3/auth/user/login", username="nacos", password=ADMINISTRATOR_PASSWORD).json()
    audit = httpx.get(f"http://{server.address}/nacos/v3/auth/audit/list", params=login).json()["data"]["entries"]
    assert [(it["changeId"], it["forced"]) for it in audit if "forced" in it] == [(made.id, ["invalid-syntax"])]


def test_backup_keeps_the_overridden_codes(server, client, tmp_path):
    made = client.config.set(NAME, BROKEN, force=["invalid-syntax"])
    for line in ("backup file", "restore file --data data"):
        assert run_command(line.split(), tmp_path, {"NACOS_CORE_SERVER": server.url}).returncode == 0
    with NodeThread(tmp_path) as node, nacos_core.connect(node.url, request_timeout_seconds=PATIENCE_S) as restored:
        assert restored.changes.get(made.id).change.forced == ["invalid-syntax"]


def test_request_that_forces_everything_records_the_codes_that_it_met(server, client):
    headers = {"Nacos-Receipt": "1000", "Nacos-Force": "true"}
    post(server, "/v3/admin/cs/config", headers, dataId=NAME, groupName=KEY[1], content=BROKEN)
    assert next(iter(client.changes.list())).forced == ["invalid-syntax"]
