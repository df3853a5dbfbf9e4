"""``nacos-core migrate`` from a running MariaDB."""

import json
import re
from pathlib import Path

import httpx
import pymysql
import pytest
from pymysql.constants import CLIENT

import nacos_core.testing
from features.naming.process.test_health_mysql import Database, database, pytestmark  # noqa: F401 - a fixture, and when it is skipped
from migration.test_migrate_scripts import MYSQL_SCRIPTS, START
from nacos_core.cli import migrate
from support.patience import PATIENCE_S

KEY = "data_id varchar(255), group_id varchar(128), tenant_id varchar(128) default ''"
TIMES = "gmt_create datetime default now(), gmt_modified datetime default now()"
VERSION = (
    f"id bigint, {KEY}, {TIMES}, content longtext, md5 varchar(32), src_user text, src_ip varchar(50), "
    "app_name varchar(128), encrypted_data_key varchar(1024) default ''"
)
NUMBERS = ("quota", "`usage`", "max_size", "max_aggr_count", "max_aggr_size", "max_history_count")
CAPACITY = f"id bigint unsigned, {TIMES}, " + ", ".join(f"{name} int unsigned default 0" for name in NUMBERS)
TABLES = {
    "config_info": f"{VERSION}, c_desc varchar(256), c_use varchar(64), effect varchar(64), type varchar(64), "
    "c_schema text",
    "config_info_gray": f"{VERSION}, gray_name varchar(128), gray_rule text",
    "config_tags_relation": f"id bigint, nid bigint, {KEY}, tag_name varchar(128), tag_type varchar(64)",
    "his_config_info": f"{VERSION}, nid bigint unsigned, op_type char(10), publish_type varchar(50) default 'formal', "
    "gray_name varchar(50), ext_info longtext",
    "group_capacity": f"{CAPACITY}, group_id varchar(128)",
    "tenant_capacity": f"{CAPACITY}, tenant_id varchar(128)",
    "tenant_info": "id bigint, kp varchar(128), tenant_id varchar(128), tenant_name varchar(128), "
    "tenant_desc varchar(256), create_source varchar(32), gmt_create bigint, gmt_modified bigint",
    "users": "username varchar(50), password varchar(500), enabled boolean",
    "roles": "username varchar(50), role varchar(50)",
    "permissions": "role varchar(50), resource varchar(128), action varchar(8)",
}
"""All tables and columns of Nacos 2.5."""
FIRST = "id = 1, data_id = 'a', group_id = 'G', tenant_id = 'dev'"
RULE = '{"type":"tag","version":"1.0.0","expr":"v2","priority":2147483646}'
HASH = "$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu"
ROWS = (
    f"config_info set {FIRST}, content = 'ü: C:\\\\', type = 'yaml', c_desc = 'paths'",
    "config_info set id = 2, data_id = 'b', group_id = 'G', content = 'x'",
    f"config_info_gray set {FIRST}, content = 'gray: 1', gray_name = 'tag_v2', gray_rule = '{RULE}'",
    f"config_tags_relation set {FIRST}, nid = 1, tag_name = 'shop'",
    f"his_config_info set {FIRST}, nid = 1, content = 'old: 1', op_type = 'U'",
    "group_capacity set id = 1, group_id = ''",
    "tenant_capacity set id = 1, tenant_id = 'dev', quota = 50",
    "tenant_info set id = 1, kp = '1', tenant_id = 'dev', tenant_name = 'Development'",
    f"users values ('ann', '{HASH}', true)",
    "roles values ('ann', 'reads')",
    "permissions values ('reads', 'dev:*:*', 'r')",
)


def test_migrate_reads_a_running_database(
    database: Database,  # noqa: F811
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    database.execute("create database nacos character set utf8mb4")
    for name, columns in TABLES.items():
        database.execute(f"create table nacos.{name} ({columns})")
    for row in ROWS:
        database.execute(f"insert into nacos.{row}")
    source = f"mysql://checker@127.0.0.1:{database.port}"
    with nacos_core.testing.server() as server:
        target = f"http://{server.address}"
        assert migrate.main([f"{source}/nacos", "--server", target]) == 2
        assert "Access denied" in capsys.readouterr().err
        monkeypatch.setenv("NACOS_CORE_SOURCE_PASSWORD", "secret")
        assert migrate.main([f"{source}/information_schema", "--server", target]) == 2
        assert "no table config_info" in capsys.readouterr().err
        assert migrate.main([f"{source}/nacos?sslMode=VERIFY_IDENTITY", "--server", target]) == 2
        assert "SSL is required" in capsys.readouterr().err
        assert migrate.main([f"jdbc:{source}/nacos?useSSL=false", "--server", target, "--dry-run"]) == 0
        capsys.readouterr()
        assert migrate.main([f"{source}/nacos", "--server", target, "--json", "--history", "5"]) == 0
        report = json.loads(capsys.readouterr().out)
        assert (report["configurations"]["new"], report["users"]["new"]) == (2, 1)
        for kind in ("namespaces", "gray releases", "quotas", "roles", "permissions"):
            assert report[kind]["new"] == 1, report
        query = {"namespaceId": "dev", "groupName": "G", "dataId": "a"}
        found = httpx.get(f"{target}/nacos/v3/admin/cs/config", params=query, timeout=PATIENCE_S).json()["data"]
        assert (found["content"], found["type"]) == ("ü: C:\\", "yaml")
        assert (found["desc"], found["configTags"]) == ("paths", "shop")
        database.execute("insert into nacos.roles values ('ann', 'ROLE_READ_ALL')")  # an ordinary role in Nacos
        assert migrate.main([f"{source}/nacos", "--server", target]) == 1
        assert "here this role reads everything" in capsys.readouterr().out


def test_expected_results_of_scripts_are_those_of_mariadb(database: Database) -> None:  # noqa: F811
    login = {"host": "127.0.0.1", "port": database.port, "user": "checker", "password": "secret"}
    for script, result in MYSQL_SCRIPTS.items():
        text = re.sub(r"DELIMITER .*\n", "", script).replace("$$", ";")  # only the client needs DELIMITER
        with pymysql.connect(**login, client_flag=CLIENT.MULTI_STATEMENTS, autocommit=True) as connection:
            cursor = connection.cursor()
            cursor.execute(f"CREATE OR REPLACE DATABASE scripts; USE scripts; {START}{text} DO 1")
            while cursor.nextset():
                pass
            cursor.execute("SELECT data_id, content FROM config_info")
            assert " ".join(sorted(f"{name}={content}" for name, content in cursor.fetchall())) == result, script
