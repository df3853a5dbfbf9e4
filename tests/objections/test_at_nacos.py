"""At a server that has no objections, the client finds them itself."""

import zipfile

import pytest

import nacos_core
from objections.tables import MISTAKES, ORDINARY, fill
from support import stopped
from support.patience import PATIENCE_S


@pytest.fixture
def server(tmp_path, monkeypatch):
    """A node that accepts everything, and that clients take for Nacos."""

    async def is_nacos(fallback):
        return True

    async def identify(admin):
        return "Nacos 3.1.0"

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("nacos_core.server.writes.confirm_all", lambda writes: None)
    with stopped.server() as running:
        with running.client(request_timeout_seconds=PATIENCE_S) as client:
            fill(client)
        monkeypatch.setattr("nacos_core.client.http.fallback.Fallback.is_nacos", is_nacos)
        monkeypatch.setattr("nacos_core.client.http.api.AdminApi.identify", identify)
        yield running


@pytest.mark.parametrize(
    "name", ["one-property", "relative-path", "mistyped-namespace", "broken-yaml", "import-without-a-file"]
)
def test_client_objects_in_the_place_of_nacos(server, name):
    write = MISTAKES[name]
    with server.client(namespace=write.namespace, request_timeout_seconds=PATIENCE_S) as client:
        write.prepare(client)
        before = list(client.changes.list())
        with pytest.raises(nacos_core.Objected) as raised:
            write.call(client)
        assert ([each.code for each in raised.value.objections], list(client.changes.list())) == ([write.code], before)


@pytest.mark.sweep(2)
@pytest.mark.parametrize("name", ["changed-file", "created-namespace", "namespace-of-nacos-clients", "import"])
def test_client_makes_ordinary_writes_at_nacos(server, name):
    write = ORDINARY[name]
    with server.client(namespace=write.namespace, request_timeout_seconds=PATIENCE_S) as client:
        write.prepare(client)
        assert write.call(client).state == "done"


def test_import_that_nacos_would_stop_halfway_is_not_sent(server):
    with zipfile.ZipFile("all.zip", "w") as files:
        for each in ("a", "k.yaml", "z"):
            files.writestr(f"DEFAULT_GROUP/{each}", "a: 1")
    with server.client() as client, pytest.raises(nacos_core.Objected, match="Nacos would stop the import there"):
        client.config.import_archive("all.zip")


def test_attributes_that_cannot_be_read_are_lost_only_after_a_confirmation(server, monkeypatch):
    async def deny(*key):
        raise nacos_core.AccessDenied("authorization failed!", 403)

    monkeypatch.setattr("nacos_core.client.administration.one_config.read_stored", deny)
    with server.client(request_timeout_seconds=PATIENCE_S) as client:
        with pytest.raises(nacos_core.Objected, match="Nacos would reset the description"):
            client.config.set("k.yaml", "a: 1\nb: 1\n")
        assert client.config.set("k.yaml", "a: 1\nb: 1\n", description="kept").state == "done"
