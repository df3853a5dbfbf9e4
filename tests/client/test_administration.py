"""The methods for operators. The tests of the commands cover what each of them does."""

import inspect
import io
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from importlib import import_module

import anyio
import pytest

import nacos_core
from nacos_core import cli
from nacos_core.client import blocking
from nacos_core.client.administration.config import Configurations
from nacos_core.client.administration.naming import Services
from nacos_core.client.http import configs as config_routes
from nacos_core.client.http.exchange import Response
from nacos_core.client.http.requests import HttpFailure
from nacos_core.client.parts import LazyPart
from support.commands import hide_values, record_urls
from support.patience import PATIENCE_S
from support.ports import closed_address


@pytest.fixture
def server():
    with nacos_core.testing.server() as running:
        yield running


@pytest.fixture
def client(server):
    with server.client(request_timeout_seconds=PATIENCE_S) as opened:
        yield opened


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_administration_needs_only_the_http_port(server, backend, caplog):
    offset = int(closed_address().rpartition(":")[2]) - server.port

    async def work():
        async with nacos_core.open_client(
            server.url, grpc_port_offset=offset, request_timeout_seconds=PATIENCE_S
        ) as client:
            await client.values.set("size", "10")
            await client.config.set("a", "${{ size }}", values=True)
            change = await client.values.set("size", "20", message="more load")
            assert (await client.changes.get(change.id)).change.message == "more load"
            await client.changes.undo(change.id)
            await client.changes.undo((await client.config.unset("a")).id)
            return [each.data_id async for each in client.config.list()], [it async for it in client.naming.names()]

    server.naming.register("orders", "10.0.0.1", 80)
    assert anyio.run(work, backend=backend) == (["a"], ["orders"])
    assert server.config.get("a").text == "10"
    assert [each.message for each in caplog.records if each.name.startswith("nacos_core.client")] == []


def test_lists_read_a_page_when_they_need_it(client, monkeypatch):
    for number in range(5):
        client.config.publish(f"c{number}", "1")
        client.config.publish("c0", f"v{number}")
    monkeypatch.setattr(config_routes, "CLIENT_PAGE_COUNT", 2)
    urls, progress = record_urls(monkeypatch), []
    configs = client.config.list(progress=lambda *counts: progress.append(counts))
    first = next(configs)
    assert len(urls) == 1
    assert sorted(each.data_id for each in (first, *configs)) == [f"c{number}" for number in range(5)]
    assert progress == [(2, 5), (4, 5), (5, 5)]
    assert len({each.id for each in client.config.history("c0", page_size=2)}) == 6
    assert len({each.change_id for each in client.changes.list(page_size=3)}) == 10


def test_every_write_takes_a_time_and_refuses_a_misspelled_term(client, tmp_path):
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/new").write_text("1")
    made = [client.config.set(name, "1") for name in "abcd"]
    client.values.set("old", "1")
    writes = [
        lambda **terms: client.config.set("a", "2", **terms),
        lambda **terms: client.config.unset("b", **terms),
        lambda **terms: client.gray.start("c", "2", percent=5, **terms),
        lambda **terms: client.changes.undo(made[3].id, **terms),
        lambda **terms: client.config.apply(tmp_path, **terms),
        lambda **terms: client.values.set("new", "1", **terms),
        lambda **terms: client.values.remove("old", **terms),
    ]
    for write in writes:
        with pytest.raises(TypeError, match="did you mean review"):
            write(reveiw=True)
        change = write(at=datetime.now(UTC) + timedelta(days=1))
        assert (change.state, client.changes.status(change.id).state) == ("scheduled", "scheduled")
    assert [each.state for each in client.changes.list()] == ["scheduled"] * len(writes) + ["done"] * 5

    with pytest.raises(TimeoutError):
        client.changes.wait(change, timeout_seconds=0.01)
    client.changes.withdraw(change.id)
    with pytest.raises(nacos_core.ChangeFailed, match="withdrawn"):
        client.changes.wait(change)


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    "call",
    [
        lambda client: client.values.set("v", None),
        lambda client: client.values.set("v", "2", steps=[]),
        lambda client: client.values.set("v", "2", at="tomorrow"),
        lambda client: client.values.set("v", "2", steps=[50], dry_run=True),
        lambda client: client.gray.start("a", "2", percent=5, steps=[50]),
    ],
)
def test_doubtful_argument_changes_nothing(client, call):
    client.values.set("v", "1")
    with pytest.raises(nacos_core.SettingsError):
        call(client)
    assert len(list(client.changes.list())) == 1


def test_empty_name_does_not_mean_all_users(client):
    client.users.create("ann", "her password")
    client.roles.grant("devs", "ann")
    with pytest.raises(nacos_core.NotFound):
        client.roles.revoke("devs", "")
    assert [each.users for each in client.roles.list() if each.name == "devs"] == [["ann"]]


def test_plan_with_errors_or_without_consent_is_not_applied(client, tmp_path):
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/a.json").write_text("{")
    with pytest.raises(nacos_core.PlanRefused, match=r"a\.json") as refused:
        client.config.apply(tmp_path, confirm=lambda plan: True)
    assert refused.value.plan.errors == client.config.plan(tmp_path).errors

    (tmp_path / "configs/a.json").write_text("{}")
    with pytest.raises(nacos_core.PlanRefused):
        client.config.apply(tmp_path, confirm=lambda plan: bool(list(client.config.list())))
    assert [client.config.apply(tmp_path).state for _ in range(2)] == ["done", "unchanged"]


def test_missing_function_is_no_missing_object(client, monkeypatch):
    with pytest.raises(nacos_core.NotFound):
        client.values.get("a")
    hide_values(monkeypatch)
    with pytest.raises(nacos_core.NotSupported, match="no named values"):
        client.values.get("a")


def test_callback_that_calls_the_client_fails_instead_of_hanging(client):
    with pytest.raises(RuntimeError, match="cannot call the client"):
        client.backups.save(io.BytesIO(), progress=lambda *_: client.cluster.status())


def test_backup_is_saved_into_memory(client):
    file = io.BytesIO()
    assert client.backups.save(file).size_bytes == len(file.read()) > 0


def test_backup_needs_an_empty_file_that_it_can_read(client, tmp_path):
    used = io.BytesIO(b"older")
    with pytest.raises(nacos_core.SettingsError, match="already has 5 bytes"):
        client.backups.save(used)
    assert used.read() == b"older"
    with (tmp_path / "backup").open("wb") as file, pytest.raises(nacos_core.SettingsError, match=r"open with `w\+b`"):
        client.backups.save(file)


def test_refused_backup_leaves_the_file_empty_for_another_try(client, tmp_path):
    assert cli.main(["key", "new", str(tmp_path / "key")]) == 0
    file = io.BytesIO()
    with pytest.raises(nacos_core.NacosCoreError, match="is not encrypted, so it was not kept"):
        client.backups.save(file, data_key_file=tmp_path / "key")
    assert file.getvalue() == b""
    assert client.backups.save(file).size_bytes == len(file.read()) > 0


def test_file_in_text_mode_is_refused(client, tmp_path):
    with tempfile.NamedTemporaryFile("w+", dir=tmp_path) as wrapped:
        for save in (client.backups.save, client.config.export_archive):
            for file in (io.StringIO(), wrapped):
                with pytest.raises(nacos_core.SettingsError, match="open for text"):
                    save(file)


def test_errors_name_arguments_instead_of_options(client, tmp_path):
    for folder in ("one", "two"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "system.txt").write_text(folder)
    client.ai.publish("prompt", tmp_path / "one" / "system.txt")
    with pytest.raises(nacos_core.SettingsError, match='give name="two" for a prompt of its own, or name="system"'):
        client.ai.publish("prompt", tmp_path / "two" / "system.txt")

    assert cli.main(["key", "new", str(tmp_path / "key")]) == 0
    with pytest.raises(nacos_core.NacosCoreError, match=r"check `data_key_file`$"):
        client.backups.save(tmp_path / "backup", data_key_file=tmp_path / "key")


def test_client_logs_in_again_when_its_token_is_refused():
    with nacos_core.testing.server(auth=True) as server, server.client(request_timeout_seconds=PATIENCE_S) as client:
        client.namespaces.create("one")
        tokens = client._background.client._session._login._tokens
        tokens.update(dict.fromkeys(tokens, ("a.b.c", float("-inf"), float("inf"))))
        assert client.namespaces.get("one").config_count == 0


@pytest.mark.parametrize("is_pipe", [False, True])
def test_download_that_changes_its_member_begins_anew(server, monkeypatch, is_pipe):
    receive, broken = Response.receive, []

    async def break_first(response):
        if "zip" not in response.headers.get("content-disposition", "") or (broken and broken != [response]):
            return await receive(response)
        if broken:
            raise HttpFailure("reset")
        broken.append(response)
        return b"stale"

    monkeypatch.setattr(Response, "receive", break_first)
    server.config.publish("a", "1")
    file = io.BytesIO()
    file.write(b"own")
    file.seekable = lambda: not is_pipe
    with nacos_core.connect([server.url, server.url], request_timeout_seconds=PATIENCE_S) as client:
        if is_pipe:
            with pytest.raises(nacos_core.Unreachable, match="cannot begin anew"):
                client.config.export_archive(file)
        else:
            assert client.config.export_archive(file) == len(file.getvalue()) - 3
            assert file.getvalue().startswith(b"ownPK")


def test_each_method_has_a_blocking_form():
    pairs = [(Configurations, blocking.BlockingConfigClient), (Services, blocking.BlockingNamingClient)]
    for name, part in inspect.getmembers(nacos_core.Client, lambda each: isinstance(each, LazyPart)):
        assert vars(getattr(nacos_core.BlockingClient, name)) == vars(part)
        module = import_module(part._module)
        pairs.append((getattr(module, part._name), getattr(module, f"Blocking{part._name}")))
    assert len(pairs) > 10
    for awaited, blocked in pairs:
        for name in (each for each in vars(awaited) if not each.startswith("_")):
            assert getattr(blocked, name).__wrapped__ is getattr(awaited, name)


@pytest.mark.thorough
def test_application_imports_no_administration(server):
    program = f"import sys, nacos_core; nacos_core.connect({server.url!r}, request_timeout_seconds=60).config.get('a')"
    loaded = subprocess.check_output([sys.executable, "-c", f"{program}; print(*sys.modules)"], text=True).split()
    assert {"httpx2", "h11", "click"}.isdisjoint(loaded)
    assert {each.rpartition(".")[2] for each in loaded if ".administration." in each} == {
        "config",
        "naming",
        "notes",
        "terms",
    }


@pytest.mark.confirms("ends-change")
def test_a_write_that_cannot_store_its_message_says_so(client, tmp_path, caplog):
    client.config.publish("a", "1")
    client.config.export_archive(tmp_path / "all.zip")
    later = datetime.now(UTC) + timedelta(days=1)
    client.config.publish("a", "2")
    client.config.import_archive(tmp_path / "all.zip", policy="overwrite", message="kept", at=later)
    assert "stores a message only" not in caplog.text

    client.config.import_archive(tmp_path / "all.zip", policy="overwrite", message="lost")
    assert "stores a message only" in caplog.text
