"""``nacos-core migrate`` with the files that users have in hand, and what its exit code says."""

import bz2
import gzip
import io
import lzma
import sqlite3
import tarfile
import zipfile
from collections.abc import Callable
from compression import zstd
from contextlib import closing
from pathlib import Path
from typing import Any

import anyio
import httpx
import pytest
from anyio.from_thread import start_blocking_portal

from migration.test_migrate import Node, _own_state, counts, fill, new, node, old, other_server, server  # noqa: F401
from migration.test_migrate_dumps import HASH
from nacos_core.client.any_server.server import AnyServer, open_server
from nacos_core.client.errors import AccessDenied
from nacos_core.client.http.api import AdminApi
from nacos_core.client.servers import parse_servers
from nacos_core.errors import SettingsError
from nacos_core.migration.database_address import parse_address
from nacos_core.migration.source import RunningServer
from nacos_core.migration.state import default_path
from nacos_core.node import run_node
from nacos_core.settings import Settings
from support.commands import record_urls
from support.migration_sides import Side, treat_as_nacos
from support.node_thread import NodeThread
from support.patience import PATIENCE_S

# ruff: noqa: F811 - the fixtures are imported

CONFIGS = "INSERT INTO `config_info` (tenant_id, group_id, data_id, content, src_user) VALUES "
ONE = f"{CONFIGS}('', 'G', 'a', 'text', NULL);\n"
COPY = "'nacos_namespace_migrate'"


def save(tmp_path: Path, data: str | bytes) -> str:
    (tmp_path / "source").write_bytes(data.encode() if isinstance(data, str) else data)
    return str(tmp_path / "source")


def pack(files: dict[str, str | bytes]) -> bytes:
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as packed:
        for name, content in files.items():
            packed.writestr(name, content)
    return file.getvalue()


def contents(node: Node, namespace: str = "public") -> dict[str, str]:
    listed = node.get("cs/config/list", namespaceId=namespace, pageNo="1", pageSize="100")["pageItems"]
    names = [each["dataId"] for each in listed]
    return {name: node.get("cs/config", namespaceId=namespace, groupName="G", dataId=name)["content"] for name in names}


def refused(report: Any, kind: str) -> dict[str, str]:
    return {each["name"]: each["reason"] for each in report[kind].get("refusedItems", [])}


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    "compress", [gzip.compress, bz2.compress, lzma.compress, zstd.compress, lambda data: pack({"n.sql": data})]
)
def test_compressed_dump_is_read(node: Node, tmp_path: Path, compress: Callable[[bytes], bytes]) -> None:
    packed = compress(ONE.encode())
    node.migrate(save(tmp_path, packed[:-30]), code=2)
    node.migrate(save(tmp_path, packed))
    assert contents(node) == {"a": "text"}


def test_other_files_and_folders_get_advice(node: Node, tmp_path: Path) -> None:
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w:gz") as packed:
        packed.addfile(tarfile.TarInfo("nacos.sql"))
    files = {
        tar.getvalue(): "tar archive",
        b"\x28\xb5\x2f\xfd\0": "the dump is not complete",
        b"\x28\xb5\x2f\xfd" + b"\xff" * 20: "cannot read",
        b"\x04\x22\x4d\x18\0": "lz4 -d",
        b"nacos-core backup\n": "nacos-core restore",
        pack({"derby-data/seg0/c10.dat": ""}): "Derby",
        pack({"1.sql": "", "2.sql": ""}): "2 scripts",
        pack({"notes.txt": ""}): "GROUP/DATA_ID",
    }
    for data, advice in files.items():
        assert advice in node.migrate(save(tmp_path, data), code=2)
    (tmp_path / "nacos/data/derby-data/seg0").mkdir(parents=True)
    for folder in ("nacos", "nacos/data", "nacos/data/derby-data"):
        assert "start that Nacos" in node.migrate(str(tmp_path / folder), code=2)


def test_export_archive_goes_to_the_given_namespace(node: Node, tmp_path: Path) -> None:
    metadata = "metadata:\n- {dataId: a, group: G, type: yaml, desc: shops, appName: shop}\n"
    files: dict[str, str | bytes] = {"G/a": "a: 1", ".metadata.yml": metadata, "__MACOSX/G/._a": ""}
    place = {"namespaceId": "dev", "groupName": "G", "dataId": "a"}
    node.post("cs/config", content="own", configTags="kept", **place)
    node.migrate(save(tmp_path, pack(files)), "--namespace", "dev", "--overwrite")
    found = node.get("cs/config", **place)
    assert [found[name] for name in ("content", "type", "desc", "configTags")] == ["a: 1", "yaml", "shops", "kept"]
    assert contents(node) == {}


def test_unusable_files_of_an_archive_are_refused(node: Node, tmp_path: Path) -> None:
    files: dict[str, str | bytes] = {"G/a.yml": "a: 1", "G/cipher-b": "secret", "G/c": b"\xff", "loose": "x"}
    report = node.migrate(save(tmp_path, pack(files)), code=1)
    assert refused(report, "configurations").keys() == {"public/G/cipher-b", "public/G/c", "loose"}
    assert contents(node) == {"a.yml": "a: 1"}
    assert node.get("cs/config", groupName="G", dataId="a.yml")["type"] == "yaml"


def test_statement_that_is_not_understood_changes_nothing(node: Node, tmp_path: Path) -> None:
    message = node.migrate(save(tmp_path, f"{ONE}UPDATE config_info SET content = UUID();"), code=2)
    assert ("line 2 (UPDATE config_info" in message, contents(node)) == (True, {})


def test_cut_dump_is_copied_and_refused(node: Node, tmp_path: Path) -> None:
    report = node.migrate(save(tmp_path, f"-- MySQL dump 10.13\n{ONE}"), code=1)
    assert counts(report)["tables"] == (0, 0, 0, 1)
    assert any("users, roles, permissions" in note for note in report["notes"])


PAIRS = f"""{CONFIGS}
('', 'G', 'conflict', 'old', 'ann'), ('public', 'G', 'conflict', 'new', 'bob'),
('', 'G', 'outdated', 'old', {COPY}), ('public', 'G', 'outdated', 'new', 'bob'),
('', 'G', 'same', 'x', 'ann'), ('public', 'G', 'same', 'x', {COPY}),
('', 'G', 'leftover', 'old', 'ann'), ('public', 'G', 'only', 'new', 'bob');"""


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("arguments", "more"),
    [
        ([], {}),
        (["--prefer-tenant", "public"], {"conflict": "new"}),
        (["--prefer-tenant", "empty"], {"conflict": "old", "outdated": "old", "leftover": "old"}),
    ],
)
def test_two_rows_of_the_default_namespace_are_not_guessed(
    node: Node, tmp_path: Path, arguments: list[str], more: dict[str, str]
) -> None:
    report = node.migrate(save(tmp_path, PAIRS), *arguments, code=0 if arguments else 1)
    assert contents(node) == {"outdated": "new", "same": "x", "only": "new"} | more
    assert list(refused(report, "configurations")) == ([] if arguments else ["public/G/conflict", "public/G/leftover"])


def test_both_tenants_of_nacos_2_are_copied(node: Node, tmp_path: Path) -> None:
    node.migrate(save(tmp_path, f"{ONE}{CONFIGS}('public', 'G', 'b', 'other', NULL);"))
    assert contents(node) == {"a": "text", "b": "other"}


def test_rows_that_cannot_be_copied_are_named(node: Node, tmp_path: Path) -> None:
    text = f"""CREATE TABLE config_info (tenant_id text, group_id text, data_id text, content text, src_user text);
        {CONFIGS}('', 'G', 'twice', '1', ''), ('', 'G', 'twice', '2', ''), ('', NULL, 'no-group', '1', '');{ONE}{ONE}
        INSERT INTO config_info_beta (group_id, data_id, content, beta_ips) VALUES ('G', 'lone', '1', '10.0.0.1');"""
    report = node.migrate(save(tmp_path, text), code=1)
    assert refused(report, "configurations").keys() == {"public/G/twice", "public//no-group"}
    assert (list(refused(report, "gray releases")), contents(node)) == (["public/G/lone"], {"a": "text"})


def test_export_without_ids_keeps_tags_and_history(node: Node, tmp_path: Path) -> None:
    text = f"""{CONFIGS}('', 'G', 'b', 'x', NULL);{ONE}
        INSERT INTO config_tags_relation (id, tag_name, data_id, group_id, tenant_id) VALUES (1, 'shop', 'a', 'G', '');
        INSERT INTO his_config_info (data_id, group_id, content, op_type) VALUES
        ('a', 'G', '1', 'U'), ('a', 'G', '2', 'U'), ('a', 'G', '3', 'U');"""
    node.migrate(save(tmp_path, text), "--history", "2", "--dialect", "postgresql")
    assert [node.get("cs/config", groupName="G", dataId=name).get("configTags") or "" for name in "ab"] == ["shop", ""]
    events = node.get("cs/history/list", dataId="a", groupName="G", pageNo="1", pageSize="10")["pageItems"]
    earlier = [node.get("cs/history", dataId="a", groupName="G", nid=str(each["id"]))["content"] for each in events]
    assert earlier == ["3", "2", "2"]


@pytest.mark.thorough
@pytest.mark.parametrize("more", [[], ["--history"]], ids=["archive", "one by one"])
@pytest.mark.parametrize("type", ["yml", "Properties", "unset", "x" * 64])
def test_unusual_attributes_follow_later_changes(node: Node, tmp_path: Path, type: str, more: list[str]) -> None:
    text = f"""INSERT INTO `config_info` (id, group_id, data_id, content, type, c_desc, app_name, c_use, c_schema)
        VALUES (1, 'G', 'a', ' first\\n', '{type}', ' two\\r\\nlines ', ' shop ', ' ', ' ');
        INSERT INTO config_tags_relation (id, tag_name) VALUES (1, ' y'), (1, 'x');"""
    node.migrate(save(tmp_path, text), *more)
    assert counts(node.migrate(save(tmp_path, text)))["configurations"] == (0, 0, 1, 0)
    assert counts(node.migrate(save(tmp_path, text.replace("first", "next"))))["configurations"] == (0, 1, 0, 0)
    assert counts(node.migrate(save(tmp_path, text.replace("first", "last"))))["configurations"] == (0, 1, 0, 0)


def listed_users(node: Node) -> list[str]:
    found = httpx.get(f"{node.url}/nacos/v3/auth/user/list?pageNo=1&pageSize=99", timeout=PATIENCE_S).json()
    return [each["username"] for each in found["data"]["pageItems"]]


def test_placeholders_of_ldap_users_are_not_copied(node: Node, tmp_path: Path) -> None:
    path = save(
        tmp_path,
        f"""{ONE}INSERT INTO users (username, password) VALUES ('LDAP_ann', '{HASH}'), ('LDAP_bob', '{HASH}');
        INSERT INTO roles (username, role) VALUES ('LDAP_ann', 'ROLE_ADMIN');""",
    )
    ((user, reason),) = refused(node.migrate(path, code=1), "users").items()
    assert (user, "ROLE_ADMIN" in reason, "--group-roles" in reason) == ("LDAP_ann", True, True)
    node.migrate(path, "--no-ldap")
    assert not [name for name in listed_users(node) if name.startswith("LDAP_")]
    earlier = {"username": "LDAP_bob", "passwordHash": HASH}
    httpx.post(f"{node.url}/nacos/v3/auth/user", data=earlier, timeout=PATIENCE_S).raise_for_status()
    assert "remove it there" in refused(node.migrate(path, "--no-ldap", code=1), "users")["LDAP_bob"]


def test_access_of_nacos_to_ai_resources_is_noted_and_not_copied(node: Node, tmp_path: Path) -> None:
    text = f"""{ONE}INSERT INTO users (username, password) VALUES ('eva', '{HASH}'), ('__nacos_anonymous__', '{HASH}');
        INSERT INTO roles (username, role) VALUES ('eva', '__nacos_vis__.u.{"0f" * 16}'), ('eva', 'reads'),
            ('__nacos_anonymous__', '__nacos_anonymous_role__');
        INSERT INTO permissions (role, resource, action) VALUES ('reads', 'dev:*:*', 'r'),
            ('__nacos_vis__.u.{"0f" * 16}', '@@visibility/public/skill/pdf', 'rw'),
            ('__nacos_anonymous_role__', 'public:*:ai/*', 'r');"""
    report = node.migrate(save(tmp_path, text))
    assert [counts(report)[kind] for kind in ("users", "roles", "permissions")] == [(1, 0, 0, 0)] * 3
    assert [each for each in report["notes"] if "rw of public/skill/pdf to eva" in each and "ai grant" in each]
    assert [each for each in report["notes"] if "__nacos_anonymous__" in each]
    assert "__nacos_anonymous__" not in listed_users(node)
    node.migrate(save(tmp_path, text))


def test_accounts_without_effect_do_not_fail_the_run(node: Node, tmp_path: Path) -> None:
    text = f"""{ONE}INSERT INTO users (username, password) VALUES ('nacos', '{HASH}');
        INSERT INTO roles (username, role) VALUES ('nacos', 'ROLE_ADMIN'), ('gone', 'reads');
        INSERT INTO permissions (role, resource, action) VALUES ('ROLE_ADMIN', ':*:*', 'rw'), ('reads', ':*:*', 'r');"""
    report = node.migrate(save(tmp_path, text))
    assert counts(report)["permissions"] == (0, 0, 1, 0)
    assert sum("reads" in note for note in report["notes"]) == 2


def test_accounts_that_the_source_hides_fail_the_run(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    async def deny(_: object) -> None:
        raise AccessDenied("denied", 403)

    monkeypatch.setattr(RunningServer, "accounts", deny)
    assert list(refused(node.migrate(old.url, code=1), "users")) == ["all users"]


@pytest.mark.thorough
@pytest.mark.parametrize("version", [1, 3])
def test_namespace_that_nacos_does_not_list_is_copied(
    node: Node, old: Side, monkeypatch: pytest.MonkeyPatch, version: int
) -> None:
    treat_as_nacos(monkeypatch, old.url, version)
    old.publish("a", "text")
    old.instance("POST", 1, namespaceId="live")
    assert any("--namespace" in note for note in node.migrate(old.url)["notes"])
    report = node.migrate(old.url, *(f"--namespace={id}" for id in ("dev", "live", "typo")), code=1)
    assert (contents(node, "dev"), report["instances"]["new"]) == ({"a": "text"}, 1)
    assert list(refused(report, "namespaces")) == ["typo"]
    node.migrate(old.url)
    assert contents(node, "dev") == {"a": "text"}, "a run that does not see the namespace removes nothing in it"


def test_namespace_of_a_node_that_was_never_created_is_copied(node: Node, old: Side) -> None:
    node.post("cs/config", namespaceId="dev", groupName="G", dataId="a", content="text")
    for _ in range(2):
        node.migrate(node.url, server=old.url)
        assert old.find("cs/config", namespaceId="dev", groupName="G", dataId="a")["content"] == "text"


@pytest.mark.parametrize(("version", "name"), [(1, "tenant"), (3, "namespaceId")])
def test_nacos_is_searched_with_a_pattern_for_the_namespace(version: int, name: str) -> None:
    class Admin:
        async def request(self, method: str, path: str, query: dict[str, str]) -> Any:
            assert (query["search"], query[name]) == ("blur", "*")
            items = [{"id": number, name: each} for number, each in enumerate(("", "dev", "dev"))]
            return {"pageItems": items, "totalCount": 3, "pagesAvailable": 1}

    assert anyio.run(AnyServer(Admin(), version).list_used_namespaces) == {"public", "dev"}


@pytest.mark.thorough
def test_check_port_of_nacos_1_arrives(node: Node, old: Side, monkeypatch: pytest.MonkeyPatch) -> None:
    """Nacos 1 has the port only in `defCkport`, and leaves `defaultCheckPort` at 80."""
    request = AdminApi.request

    async def leave_default(*arguments: Any) -> Any:
        found = await request(*arguments)
        if arguments[2].endswith("/catalog/service"):
            for each in found["clusters"]:
                each |= {"defCkport": each["defaultCheckPort"], "defaultCheckPort": 80}
        return found

    treat_as_nacos(monkeypatch, old.url, 1)
    monkeypatch.setattr(AdminApi, "request", leave_default)
    fill(old)
    node.migrate(old.url)
    service = node.get("ns/service", namespaceId="dev", groupName="G", serviceName="orders")
    assert service["clusterMap"]["C"]["healthyCheckPort"] == 9


def test_overwrite_removes_settings_of_a_service(node: Node, old: Side) -> None:
    selector = '{"type":"label","expression":"CONSUMER.label.a = PROVIDER.label.a"}'
    node.post("ns/service", groupName="G", serviceName="web", ephemeral="true", selector=selector)
    old.instance("POST", 1, "web", namespaceId="public")
    node.migrate(old.url, "--overwrite")
    assert counts(node.migrate(old.url))["services"] == (0, 0, 1, 0)


@pytest.mark.thorough
@pytest.mark.parametrize("has_file", [False, True], ids=["default file", "--state"])
def test_new_cluster_at_the_same_address_gets_everything(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], has_file: bool
) -> None:
    arguments = [save(tmp_path, ONE), *(["--state", str(tmp_path / "state")] if has_file else [])]
    with NodeThread(tmp_path / "rehearsal") as first:
        Node(first.url, capsys).migrate(*arguments)
    second = NodeThread(tmp_path / "real")
    second.port = first.port
    with second:
        node = Node(second.url, capsys)
        node.post("cs/config", groupName="G", dataId="own", content="x")
        assert counts(node.migrate(*arguments))["configurations"] == (1, 0, 0, 0)


def test_cluster_keeps_its_state_at_another_address(node: Node, tmp_path: Path) -> None:
    other = node.url.replace("127.0.0.1", "localhost")
    node.migrate(save(tmp_path, ONE))
    report = node.migrate(save(tmp_path, ONE.replace("text", "next")), server=other)
    assert counts(report)["configurations"] == (0, 1, 0, 0)
    assert "same cluster" in node.migrate(other, code=2)


def test_empty_nacos_at_the_same_address_gets_everything(
    node: Node, old: Side, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    treat_as_nacos(monkeypatch, old.url)
    node.migrate(save(tmp_path, ONE), server=old.url)
    old.call("DELETE", "cs/config", dataId="a", namespaceId="public")
    assert counts(node.migrate(save(tmp_path, ONE), server=old.url))["configurations"] == (1, 0, 0, 0)


def test_state_of_version_0_1_is_taken_over(node: Node, tmp_path: Path) -> None:
    path, file = save(tmp_path, ONE), tmp_path / "old"
    node.migrate(path, "--state", str(file))
    with closing(sqlite3.connect(file)) as db:
        ((table,),) = db.execute("SELECT name FROM sqlite_master")
        db.execute(f"ALTER TABLE {table} RENAME TO configs")
    default_path(path, node.url).parent.mkdir()
    file.rename(default_path(path, node.url))
    save(tmp_path, ONE.replace("text", "next"))
    for more in (["--dry-run"], []):
        assert counts(node.migrate(path, *more))["configurations"] == (0, 1, 0, 0)


@pytest.mark.thorough
def test_addresses_with_a_path_reach_both_servers(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    with (
        start_blocking_portal("trio") as portal,
        portal.wrap_async_context_manager(run_node(Settings(port=0, data=None, context_path="/registry"))) as first,
        portal.wrap_async_context_manager(run_node(Settings(port=0, data=None, context_path="/a/b"))) as second,
    ):
        source, target = f"http://{first.address}/registry", f"http://{second.address}/a/b"
        treat_as_nacos(monkeypatch, source, 1)
        treat_as_nacos(monkeypatch, target, 3)
        urls = record_urls(monkeypatch)
        Node(f"http://{first.address}", capsys).post("cs/config", groupName="G", dataId="a", content="text")
        Node(target, capsys).migrate(source)
        assert contents(Node(f"http://{second.address}", capsys)) == {"a": "text"}
    assert urls
    assert all(url.startswith((source, target)) for url in urls)


async def test_node_is_recognized_below_its_context_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A proxy may pass on nothing else."""
    urls = record_urls(monkeypatch)
    async with (
        run_node(Settings(port=0, data=tmp_path, context_path="/registry")) as running,
        AdminApi(parse_servers(f"http://{running.address}/registry"), timeout_seconds=PATIENCE_S) as admin,
    ):
        found = await open_server(admin)
        assert (found.kind, bool(await found.cluster_id())) == ("nacos-core", True)
    assert {httpx.URL(url).path.split("/")[1] for url in urls} == {"registry"}


@pytest.mark.parametrize(
    ("url", "options"),
    [
        ("jdbc:mysql://h/n?characterEncoding=utf8&connectTimeout=1000&useSSL=false", {"sslmode": "disable"}),
        ("mysql://h/n?useSSL=true", {"sslmode": "require"}),
        ("mysql://h/n?useSSL=true&verifyServerCertificate=true", {"sslmode": "verify-ca"}),
        ("mysql://h/n?ssl-mode=VERIFY_IDENTITY&ssl-ca=%2Fca", {"sslmode": "verify-full", "sslrootcert": "/ca"}),
        ("postgresql://h/n?ssl=true", {"sslmode": "verify-full"}),
        ("postgresql://h/n?sslmode=verify-ca&options=-c%20a%3Db", {"sslmode": "verify-ca", "options": "-c a=b"}),
        ("postgresql://h/n", {}),
    ],
)
def test_options_of_a_database_are_understood(url: str, options: dict[str, str]) -> None:
    assert parse_address(url, None, None).options == options


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("trustCertificateKeyStoreUrl=x", "unknown option.*trustCertificateKeyStoreUrl"),
        ("sslmode=verify", "unknown sslmode"),
        ("useSSL=yes", "true or false"),
        ("useSSL=false&ssl-ca=x", "does not require TLS"),
    ],
)
def test_unclear_options_of_a_database_are_refused(query: str, message: str) -> None:
    with pytest.raises(SettingsError, match=message):
        parse_address(f"mysql://h/n?{query}", None, None)
