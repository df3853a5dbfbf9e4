"""Dumps of Nacos databases as the usual tools write them, and the passwords in them."""

import gzip
from pathlib import Path

import bcrypt
import httpx
import pytest
import trio

import nacos_core
from nacos_core.client.any_server.model import Config, Gray, Quota
from nacos_core.errors import SettingsError
from nacos_core.features.accounts.state import Accounts
from nacos_core.migration.database import TABLES, Database
from nacos_core.migration.sql_text import read_rows
from support.patience import PATIENCE_S

HASH = "$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu"
RULE = '{"type":"tag","version":"1.0.0","expr":"v2","priority":2147483646}'
MYSQL = r"""/*M!999999\- enable the sandbox mode */
-- MariaDB dump 10.19; it's for Linux
/*!40101 SET NAMES utf8mb4 */;
CREATE TABLE `config_info` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT COMMENT 'the (first), column',
  `data_id` varchar(255) NOT NULL,
  `group_id` varchar(128) DEFAULT NULL,
  `content` longtext NOT NULL,
  `app_name` varchar(128) DEFAULT NULL,
  `tenant_id` varchar(128) DEFAULT '',
  `type` varchar(64) DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `uk` (`data_id`,`group_id`,`tenant_id`)
) ENGINE=InnoDB;
LOCK TABLES `config_info` WRITE;
INSERT INTO `config_info` VALUES (1,'a.yaml','G','a: \"it\'s; ü\"\r\nb: C:\\','shop','dev','yaml'),
(2,'b','G','x''y -- (no), comment',NULL,'',NULL);
UNLOCK TABLES;
INSERT INTO `config_tags_relation` (`id`, `tag_name`) VALUES (1,_binary 'x'),(1,0x79);
INSERT INTO `config_info_gray` (`data_id`, `group_id`, `content`, `tenant_id`, `gray_name`, `gray_rule`) VALUES
('a.yaml','G','gray','dev','tag_v2','RULE');
INSERT INTO `users` (`username`, `password`, `enabled`) VALUES ('ann','HASH',1);
INSERT INTO `permissions` (`role`, `resource`, `action`) VALUES ('reads',':*:*','r');
""".replace("RULE", RULE.replace('"', r"\"")).replace("HASH", HASH)
POSTGRESQL = r"""--
-- PostgreSQL database dump
--
\restrict abc

SET standard_conforming_strings = on;
CREATE FUNCTION public.f() RETURNS trigger AS $$ BEGIN NEW.x = 'y; z'; END; $$ LANGUAGE plpgsql;
CREATE TABLE public.config_info (
    id bigint NOT NULL,
    data_id character varying(255) NOT NULL
);
COPY public.config_info (id, data_id, group_id, content, app_name, tenant_id, type) FROM stdin;
1	a.yaml	G	a: "it's; ü"\r\nb: C:\\	shop	dev	yaml
2	b	G	x'y -- (no), comment	\N		\N
\.


INSERT INTO public.config_tags_relation (id, tag_name) VALUES (1, 'x'), (1, E'\x79'::character varying(9));
INSERT INTO public.config_info_gray (data_id, group_id, content, tenant_id, gray_name, gray_rule)
VALUES ('a.yaml', 'G', 'gray', 'dev', 'tag_v2', 'RULE');
INSERT INTO public.users (username, password, enabled) VALUES ('ann', 'HASH', true);
INSERT INTO public.permissions (role, resource, action) OVERRIDING SYSTEM VALUE VALUES ('reads', ':*:*', 'r');
\unrestrict abc""".replace("RULE", RULE).replace("HASH", HASH)


async def load(database: Database, path: Path, dialect: str = "") -> list[Config]:
    await database.load(read_rows(path, TABLES, dialect))
    found = []
    for namespace in await database.namespaces():
        async for page in database.list_configs(namespace.id):
            found += await database.load_configs(namespace.id, page)
    return found


@pytest.mark.parametrize("text", [MYSQL, POSTGRESQL], ids=["mysqldump", "pg_dump"])
@pytest.mark.parametrize("form", ["utf-8", "utf-8-sig", "utf-16", "gzip", "crlf"])
async def test_dump_keeps_all_attributes_in_any_form(text: str, form: str, tmp_path: Path) -> None:
    path = tmp_path / "dump"
    match form:
        case "gzip":
            path.write_bytes(gzip.compress(text.encode()))
        case "crlf":
            path.write_bytes(text.replace("\n", "\r\n").encode())
        case _:
            path.write_bytes(text.encode(form))
    with Database() as database:
        assert await load(database, path) == [
            Config("G", "b", "x'y -- (no), comment", "text"),
            Config("G", "a.yaml", 'a: "it\'s; ü"\r\nb: C:\\', "yaml", application="shop", tags="x,y"),
        ]
        grays = await database.load_grays("dev", [("G", "a.yaml")])
        assert grays == [Gray("G", "a.yaml", "tag_v2", "tag", "v2", 2147483646, "gray")]
        accounts = await database.accounts()
    assert (accounts.users, accounts.permissions) == ({"ann": HASH}, [("reads", "public:*:*", "r")])


@pytest.mark.parametrize("chunk", [1, 7, 100])
async def test_dump_is_read_in_parts_of_any_size(chunk: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.migration.sql_text._CHUNK_CHARACTERS", chunk)
    for text, dialect in ((MYSQL, "mysql"), (POSTGRESQL, "postgresql")):
        (tmp_path / "dump").write_text(text, newline="")
        with Database() as database:
            assert [each.data_id for each in await load(database, tmp_path / "dump", dialect)] == ["b", "a.yaml"]


UNNAMED = "INSERT INTO config_info (id, data_id, group_id, content) VALUES (1,'a','G','C:\\temp');"


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"select 1;", "no table of Nacos"),
        (b"", "no table of Nacos"),
        (b"PGDMP\x01", "pg_restore"),
        (MYSQL.encode("gbk", "replace"), "is not utf-8"),
        (MYSQL.encode("utf-16-le"), "UTF-16 without"),
        (MYSQL[:700].encode(), "not complete"),
        (POSTGRESQL.partition("2\tb")[0].encode(), "not complete"),
        (b"INSERT INTO `config_info` VALUES (1);", "--complete-insert"),
        (b"INSERT INTO `config_info` (`id`) VALUES (1, 2);", "2 values for 1 columns"),
        (f"{MYSQL}{MYSQL}".encode(), "several tables"),
        (UNNAMED.encode(), "--dialect"),
        (MYSQL.replace("\n", "\r").encode(), "CR as line ends"),
        (POSTGRESQL.replace("\n", " \n").encode(), "added spaces"),
    ],
)
async def test_unusable_dump_is_explained(data: bytes, message: str, tmp_path: Path) -> None:
    (tmp_path / "dump").write_bytes(data)
    with Database() as database, pytest.raises(SettingsError, match=message):
        await load(database, tmp_path / "dump")


async def test_given_dialect_decides_about_backslashes(tmp_path: Path) -> None:
    (tmp_path / "dump").write_text(UNNAMED)
    for dialect, content in (("mysql", "C:\temp"), ("postgresql", "C:\\temp")):
        with Database() as database:
            (config,) = await load(database, tmp_path / "dump", dialect)
            assert config.content == content


async def test_mysql_keeps_backslashes_before_wildcards(tmp_path: Path) -> None:
    (tmp_path / "dump").write_text(UNNAMED.replace("temp", "_a\\%"))
    with Database() as database:
        (config,) = await load(database, tmp_path / "dump", "mysql")
    assert config.content == "C:\\_a\\%"


async def test_quota_of_the_cluster_limits_no_namespace(tmp_path: Path) -> None:
    (tmp_path / "dump").write_text("INSERT INTO group_capacity (group_id, quota) VALUES ('', 9), ('G', 5);")
    with Database() as database:
        await load(database, tmp_path / "dump")
        assert await database.load_quotas(["public"]) == [Quota("public", "G", 5, 0)]


async def test_first_login_replaces_the_hash_of_nacos() -> None:
    hash = bcrypt.hashpw(b"anns-own", bcrypt.gensalt(4, b"2a")).decode()
    async with (
        nacos_core.open_node(auth=True, admin_password="admin") as node,
        httpx.AsyncClient(base_url=f"http://{node.address}/nacos/v3/auth", timeout=PATIENCE_S) as http,
    ):

        async def log_in(user: str, password: str) -> httpx.Response:
            return await http.post("/user/login", data={"username": user, "password": password})

        headers = {"accessToken": (await log_in("nacos", "admin")).json()["accessToken"]}
        for wrong in ("plain", hash.replace("$04$", "$31$")):
            form = {"username": "ann", "passwordHash": wrong}
            assert (await http.post("/user", data=form, headers=headers)).status_code == 400
        form = {"username": "ann", "passwordHash": hash}
        assert (await http.post("/user", data=form, headers=headers)).json()["code"] == 0
        accounts = node._state_machine[Accounts]
        assert (await log_in("ann", "wrong")).status_code == 403
        assert accounts.password_hash("ann") == hash
        token = (await log_in("ann", "anns-own")).json()["accessToken"]
        with trio.fail_after(PATIENCE_S):
            while not accounts.password_hash("ann").startswith("$argon2id$"):  # noqa: ASYNC110 - it follows the login
                await trio.sleep(0.01)
        own = {"username": "ann", "newPassword": "next"}
        assert (await http.put("/user", data=own, headers={"accessToken": token})).json()["code"] == 0
        assert (await log_in("ann", "next")).status_code == 200
