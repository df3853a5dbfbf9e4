"""Results, errors and messages have the names and types that a caller would guess from the arguments."""

import builtins
import re
from datetime import UTC, datetime, timedelta
from importlib import import_module
from pkgutil import iter_modules

import pytest

import nacos_core
from nacos_core import results
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.results.config import HistoryEvent
from nacos_core.results.conversions import Conversion
from support.node_thread import NodeThread
from support.paths import ROOT
from support.patience import PATIENCE_S
from support.ports import closed_address


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    login = {"username": "nacos", "password": "Password-1"}
    folder, networks = tmp_path_factory.mktemp("node"), "--webhook-networks=127.0.0.0/8"
    with (
        NodeThread(folder, networks, admin_password=login["password"]) as node,
        nacos_core.connect(f"127.0.0.1:{node.port}", request_timeout_seconds=PATIENCE_S, **login) as opened,
    ):
        opened.users.create("ann", "Password-2")
        yield opened


def test_results_return_the_arguments_under_their_names(client):
    client.namespaces.create("dev", name="Development", description="for trials")
    found = client.namespaces.get("dev")
    assert (found.id, found.name, found.description) == ("dev", "Development", "for trials")

    client.config.set("a", "1", group="G", tags=["x", "y"])
    assert client.config.stored("a", group="G").tag_list == ["x", "y"]
    at = (datetime.now(UTC) + timedelta(days=1)).replace(microsecond=123_000)
    change = client.config.set("a", "2", group="G", review=True, at=at)
    row, request = client.changes.get(change).change, client.changes.status(change)
    assert (change.state, row.at, request.at, request.user) == ("open", at, at, "nacos")
    assert (row.items[0].namespace, row.items[0].group) == ("public", "G")
    event = next(client.config.history("a", group="G"))
    assert (event.user, event.changed_at) == ("nacos", client.changes.get(event).change.changed_at)


@pytest.mark.parametrize("time", [1_700_000_000_000, "2023-11-14T22:13:20.000+0000", "2023-11-15T06:13:20.000+08:00"])
def test_time_of_an_event_is_a_datetime_at_any_server(time):
    event = HistoryEvent(id="1", data_id="a", group="G", operation="I", time=time, source_ip="", user="")
    assert event.changed_at == datetime(2023, 11, 14, 22, 13, 20, tzinfo=UTC)


def test_fields_have_the_names_and_types_of_arguments():
    modules = [import_module(f"{results.__name__}.{each.name}") for each in iter_modules(results.__path__)]
    types = {each for module in modules for each in vars(module).values() if hasattr(each, "__struct_fields__")}
    irregular = re.compile(r"namespace_id|(group|service|app)_name|source_user|author|(\w+_)?time|\w+_since")
    assert len(types) > 50
    for type in types:
        fields = set(type.__struct_fields__)
        converted = {each.field for name in dir(type) if isinstance(each := getattr(type, name, None), Conversion)}
        assert set(filter(irregular.fullmatch, fields)) <= converted <= fields, type


@pytest.mark.parametrize(
    "create",
    [
        lambda client: client.namespaces.create("twice"),
        lambda client: client.users.create("twice", "Password-2"),
        lambda client: client.roles.grant("twice", "ann"),
        lambda client: client.tokens.create("twice", days=1),
        lambda client: client.webhooks.create("twice", f"http://{closed_address()}/", namespaces=["twice"]),
        lambda client: client.config.set("twice", "1", create_only=True),
    ],
)
def test_second_creation_raises_already_exists(client, create):
    create(client)
    with pytest.raises(nacos_core.ServerRefused) as caught:
        create(client)
    assert caught.type is nacos_core.AlreadyExists


@pytest.mark.parametrize("terms", [{}, {"review": True}, {"steps": [50]}])
def test_failed_condition_is_a_refusal(client, terms):
    client.config.set("conditional", "1")
    with pytest.raises(nacos_core.ServerRefused) as caught:
        client.config.set("conditional", "2", cas_md5="1" * 32, **terms)
    assert caught.type is nacos_core.CasMismatch


def test_unknown_outcome_is_recognized_whatever_its_text(client, monkeypatch):
    monkeypatch.setattr(RaftDriver, "propose", lambda self, entry, complete: complete(nacos_core.OutcomeUnknown("?")))
    for write in (client.config.publish, client.config.set, client.values.set):
        with pytest.raises(nacos_core.OutcomeUnknown):
            write("lost", "1", message="no batch")


def test_each_documented_error_can_be_imported():
    page = (ROOT / "docs/reference/api.md").read_text()
    lists = "\n".join(re.findall(r"^Errors:\n\n((?:.+\n)+)", page, re.MULTILINE))
    names = set(re.findall(r"[\w.]+", " ".join(re.findall(r"^- ([^:\n]+)", lists, re.MULTILINE))))
    assert "ConfigRefused" in names
    assert names - {*nacos_core.__all__, *dir(builtins)} == {"trio.TooSlowError", "NoInstance"}  # of an integration


@pytest.mark.parametrize(
    ("call", "argument"),
    [
        (lambda client: client.config.promote("a", source="dev"), "missing=True"),
        (lambda client: client.config.set("a", "1", draft=True), "draft=True belongs to `review`"),
        (lambda client: client.config.set("template", "plain"), "with values=False to"),
        (lambda client: client.config.set("a", "1", tags=["a,b"]), "comma"),
        (lambda client: client.gray.start("a", "1"), "`percent`"),
        (lambda client: client.values.set("v", "2", dry_run=True, steps=[50]), "dry_run=True"),
    ],
)
def test_messages_name_python_arguments(client, call, argument):
    client.values.set("v", "1")
    client.config.set("template", "${{ v }}", values=True)
    with pytest.raises(nacos_core.NacosCoreError, match=argument):
        call(client)
