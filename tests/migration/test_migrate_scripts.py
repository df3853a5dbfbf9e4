"""Dumps that are scripts. `tests/migration/process` checks those for MySQL with a real database."""

from pathlib import Path

import pytest

from nacos_core.client.any_server.model import Remark, Row
from nacos_core.errors import SettingsError
from nacos_core.migration.database import TABLES
from nacos_core.migration.sql_text import read_rows

CREATE = """CREATE TABLE config_info (
  id bigint NOT NULL AUTO_INCREMENT, data_id varchar(255) NOT NULL, group_id varchar(128) DEFAULT 'G',
  content longtext NOT NULL, md5 varchar(32), gmt_modified datetime DEFAULT CURRENT_TIMESTAMP,
  tenant_id varchar(128) DEFAULT '', PRIMARY KEY (id), UNIQUE KEY uk (data_id, group_id, tenant_id)
) ENGINE=InnoDB DEFAULT CHARSET=utf8 COLLATE=utf8_bin;
"""
INTO = "INTO config_info (data_id, content)"
START = f"{CREATE}INSERT {INTO} VALUES ('a', 'red'), ('b', 'Green');\n"
"""The statement after it is in line 7."""
SET = "UPDATE config_info SET content ="
PROCEDURE = "DELIMITER $$\nCREATE PROCEDURE p() BEGIN SELECT 1; {}; END$$\nDELIMITER ;\n"

MYSQL_SCRIPTS = {
    f"{SET} REPLACE(content, 'e', '\\n'), md5 = MD5(content) WHERE id = 1 AND data_id = 'a';": "a=r\nd b=Green",
    f"{SET} 'x' WHERE data_id = 'A' OR content LIKE '%green';": "a=red b=Green",
    f"{SET} 'x' WHERE LOWER(content) LIKE '_r%n' AND data_id NOT IN ('a', 'c');": "a=red b=x",
    f"{SET} 'x' WHERE CONVERT(content USING utf8mb4) = 'GREEN';": "a=red b=x",
    f"{SET} CONCAT(content, '-', id + 1), data_id = content WHERE id BETWEEN '2' AND 5;": "Green-3=Green-3 a=red",
    f"{SET} CASE data_id WHEN 'a' THEN 'x' ELSE IF(md5 IS NULL, 'y', 'z') END;": "a=x b=y",
    f"{SET} MD5(content) WHERE INSTR(content, 'r') = 1;": "a=bda9643ac6601722a28f238714274da4 b=Green",
    f"{SET} CONCAT_WS(CHAR(10), SUBSTRING(content, 2), NULL, FROM_BASE64('w7w=')) WHERE id < 2;": "a=ed\nü b=Green",
    f"""{SET} "it's ""x"" \\"y\\"; " 'z' WHERE data_id = "a";""": 'a=it\'s "x" "y"; z b=Green',
    f"{SET} 'a\\'''b\\\\''c' /* ; */ -- ';\n WHERE id = 1 # ';\n LIMIT 1;": "a=a''b\\'c b=Green",
    f"{SET} _utf8mb4 0xC3BC WHERE NOT id <> 1;": "a=ü b=Green",
    "UPDATE config_info c SET c.content = 'x', c.gmt_modified = NOW() - INTERVAL 1 DAY WHERE c.id > 1;": "a=red b=x",
    "UPDATE config_info SET md5 = SHA1(RAND()) LIKE 'a' WHERE gmt_modified < NOW() ORDER BY id;": "a=red b=Green",
    f"DELETE FROM config_info WHERE data_id = 'a'; INSERT {INTO} VALUES ('a', 'new');": "a=new b=Green",
    f"REPLACE {INTO} VALUES ('a', 'new'), ('c', 'c');": "a=new b=Green c=c",
    "REPLACE INTO config_info (id, data_id, content) VALUES (1, 'b', 'both');": "b=both",
    f"INSERT IGNORE {INTO} VALUES ('a', 'new'), ('A', 'other');": "A=other a=red b=Green",
    f"INSERT {INTO} VALUES ('a', '!') ON DUPLICATE KEY UPDATE content = CONCAT(content, VALUES(content));": (
        "a=red! b=Green"
    ),
    "INSERT config_info SET data_id = 'c', content = 007, gmt_modified = now();": "a=red b=Green c=7",
    "INSERT INTO config_info VALUES (NULL, 'c', DEFAULT, 'x', MD5(content), DATE_ADD(NOW(), INTERVAL 1 DAY), '');"
    f"{SET} md5 WHERE id = 3 AND group_id = 'G';": "a=red b=Green c=9dd4e461268c8034f5c8564e155c67a6",
    f"INSERT {INTO} SELECT CONCAT(data_id, '2'), content FROM config_info WHERE id = 2;": "a=red b2=Green b=Green",
    "".join(
        f"INSERT {INTO} SELECT '{name}', 'x' FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM config_info WHERE data_id = '{name}');"  # noqa: E501
        for name in "ac"
    ): "a=red b=Green c=x",
    f"INSERT {INTO} SELECT * FROM (SELECT 'b' AS d, 'x' c UNION ALL SELECT 'c', 'y') t "
    "WHERE d NOT IN (SELECT data_id FROM config_info);": "a=red b=Green c=y",
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO'; INSERT INTO config_info (id, data_id, content) VALUES (0, 'c', '');"
    f"SET sql_mode = ''; INSERT INTO config_info (id, data_id, content) VALUES (0, 'd', ''); {SET} id;": (
        "a=1 b=2 c=0 d=3"
    ),
    f"TRUNCATE TABLE config_info; INSERT {INTO} VALUES ('c', 'x'); {SET} id;": "c=1",
    f"{SET} UUID(); DROP TABLE IF EXISTS other, config_info; {CREATE} INSERT {INTO} VALUES ('c', 'x');": "c=x",
    f"{SET} UUID(); DELETE FROM config_info; INSERT {INTO} VALUES ('c', 'x');": "c=x",
    "CREATE TABLE IF NOT EXISTS config_info (id int);": "a=red b=Green",
    f"SET @Name = 'a', @text := '!'; SET @text = CONCAT(@text, @name);"
    f"{SET} @text WHERE data_id = @name;": "a=!a b=Green",
    f"SET @n = (SELECT COUNT(*) + MAX(id) FROM config_info); {SET} IFNULL(@never, @n);": "a=4 b=4",
    f"SELECT content INTO @c FROM config_info WHERE id = 2; {SET} @c;": "a=Green b=Green",
    f"/*!40000 {SET} 'x' WHERE id = 1 */ /*!999999 OR id = 2 */; /* {SET} 'z'; */": "a=x b=Green",
    f"SET @old = @@sql_mode, sql_mode = 'NO_BACKSLASH_ESCAPES'; {SET} 'C:\\' WHERE id = 1;"
    f"SET sql_mode = @old; {SET} '\\t' WHERE id = 2;": "a=C:\\ b=\t",
    "ALTER TABLE config_info ADD COLUMN first_one int FIRST, DROP COLUMN md5, ADD INDEX i (id), COMMENT = 'x';"
    "INSERT INTO config_info VALUES (0, 9, 'c', 'G', 'x', NOW(), '');": "a=red b=Green c=x",
    f"ALTER TABLE config_info CONVERT TO CHARACTER SET utf8mb4; {SET} 'x' WHERE data_id = 'A';": "a=x b=Green",
    f"START TRANSACTION; {SET} 'x'; COMMIT; BEGIN; ROLLBACK;": "a=x b=x",
    "CREATE TABLE other (a text); INSERT INTO other SELECT SHA1(content) FROM config_info ORDER BY id;"
    "UPDATE other SET a = (SELECT MAX(content) FROM config_info); DROP TABLE other;": "a=red b=Green",
    "CREATE TABLE o (users text); INSERT INTO o VALUES ('UPDATE users') ON DUPLICATE KEY UPDATE users = 1;": (
        "a=red b=Green"
    ),
    PROCEDURE.format(f"{SET} 'never called'"): "a=red b=Green",
    PROCEDURE.format("ALTER TABLE config_info ADD x int") + "CALL p();": "a=red b=Green",
    "SET @s = IF((SELECT COUNT(*) FROM information_schema.tables) > 0, 'ALTER TABLE config_info ADD x int', 'DO 1');"
    "PREPARE s FROM @s; EXECUTE s; DEALLOCATE PREPARE s;": "a=red b=Green",
    "CREATE TRIGGER t BEFORE INSERT ON config_info FOR EACH ROW SET NEW.content = 'x';": "a=red b=Green",
}
"""The contents that a database has after ``START`` and each script."""

POSTGRESQL_START = """SET standard_conforming_strings = on;
CREATE TABLE config_info (
  id bigserial PRIMARY KEY, data_id varchar(255) NOT NULL, group_id text DEFAULT 'G'::character varying,
  content text, gmt_modified timestamp DEFAULT now(), tenant_id text DEFAULT ''
);
CREATE UNIQUE INDEX uk ON public.config_info USING btree (data_id, group_id, tenant_id);
INSERT INTO config_info (data_id, content, gmt_modified)
VALUES ('a', 'red', TIMESTAMP '2020-01-01'), ('b', 'Green', NULL);
"""
POSTGRESQL_SCRIPTS = {
    f"{SET} content || 'C:\\' || E'\\u00fc\\303\\274''', data_id = content WHERE \"data_id\" = 'a';": (
        "b=Green red=redC:\\üü'"
    ),
    f"{SET} $x$a;'b$x$ WHERE 'x' <> 'X' AND content LIKE 'G%';": "a=red b=a;'b",
    f"{SET} concat(NULL, content::varchar(2));": "a=re b=Gr",
    f"INSERT {INTO} VALUES ('a', 'x'), ('c', 'x') ON CONFLICT DO NOTHING;": "a=red b=Green c=x",
    f"INSERT {INTO} VALUES ('a', 'x') ON CONFLICT (data_id, group_id, tenant_id) "
    "DO UPDATE SET content = config_info.content || EXCLUDED.content RETURNING id;": "a=redx b=Green",
    "CREATE SCHEMA app; CREATE TABLE app.users (id int); SET search_path = app; INSERT INTO users VALUES (1);"
    "DELETE FROM ONLY public.config_info WHERE data_id = 'a'; SET search_path TO public;": "b=Green",
}


def read(tmp_path: Path, text: str, database: str = "") -> list[Row | Remark]:
    (tmp_path / "dump").write_bytes(text.encode(errors="surrogateescape"))
    return list(read_rows(tmp_path / "dump", TABLES, database=database))


def rows_of(found: list[Row | Remark], table: str) -> list[dict[str, str | None]]:
    rows = [each for each in found if isinstance(each, Row) and each.table == table and each.columns]
    return [dict(zip(each.columns, each.values, strict=True)) for each in rows]


def contents(found: list[Row | Remark]) -> str:
    return " ".join(sorted(f"{each['data_id']}={each['content']}" for each in rows_of(found, "config_info")))


@pytest.mark.parametrize(("script", "result"), MYSQL_SCRIPTS.items(), ids=range(len(MYSQL_SCRIPTS)))
def test_script_of_mysql_is_applied(script: str, result: str, tmp_path: Path) -> None:
    assert contents(read(tmp_path, START + script)) == result


@pytest.mark.parametrize(("script", "result"), POSTGRESQL_SCRIPTS.items(), ids=range(len(POSTGRESQL_SCRIPTS)))
def test_script_of_postgresql_is_applied(script: str, result: str, tmp_path: Path) -> None:
    assert contents(read(tmp_path, POSTGRESQL_START + script)) == result


@pytest.mark.parametrize(
    ("script", "line", "reason"),
    [
        (f"{SET} NOW();", 7, r"result of NOW\(\)"),
        (f"\n-- a comment\n{SET} 'x' WHERE content REGEXP 'r';", 9, "REGEXP"),
        (f"{SET} 'x' WHERE gmt_modified > '2020';", 7, "knows gmt_modified"),
        (f"{SET} 'x' WHERE data_id = 'a ';", 7, "collation"),
        (f"{SET} 'x' LIMIT 1;", 7, "LIMIT"),
        (f"{SET} 'x' || 'y';", 7, "cannot read"),
        (f"{SET} {'(' * 2000}1{')' * 2000};", 7, "nested"),
        (f"UPDATE config_info SET md5 = 'x' WHERE RAND() > 0;\n{SET} 'x' WHERE md5 = 'x';", 8, "earlier change of md5"),
        (f"SET @a = UUID();\n{SET} @a;", 8, "UUID"),
        (f"SET @a = 'x'; SELECT @a := content FROM config_info;\n{SET} @a;", 8, "@a is not known"),
        (f"INSERT IGNORE {INTO} VALUES ('a', 'x'), ('c', 'x');\n{SET} 'y' WHERE id = 3;", 8, "generates"),
        ("UPDATE other o JOIN config_info c ON c.id = o.id SET c.content = o.text;", 7, "joins"),
        ("DELETE c FROM config_info c, other o WHERE c.id = o.id;", 7, "joins"),
        (f"INSERT {INTO} SELECT a, b FROM other;", 7, "table other"),
        (f"INSERT {INTO} VALUES ('a', 'again');", 7, "same key"),
        ("UPDATE config_info SET data_id = 'b' WHERE id = 1;", 7, "same key"),
        ("INSERT INTO users (username, password) VALUES ('ann', PASSWORD('x'));", 7, "PASSWORD"),
        ("LOAD DATA INFILE 'x' INTO TABLE `config_info`;", 7, "LOAD"),
        ("WITH x AS (SELECT 1) DELETE FROM config_info;", 7, "WITH"),
        (f"SET NAMES utf8\n{SET} 'x';", 7, "another statement"),
        (f"INSERT INTO other VALUES (1)\nGO\nINSERT {INTO} VALUES ('c', 'x');", 7, "another statement"),
        ("source other.sql\n", 7, "another file"),
        ("RENAME TABLE config_info TO old, new TO config_info;", 7, "renames"),
        ("ALTER TABLE config_info CHANGE content old text;", 7, "renames"),
        ("CREATE TABLE tenant_info AS SELECT * FROM other;", 7, "cannot read"),
        (f"BEGIN; {SET} 'x';\nROLLBACK;", 8, "undoes"),
        (f"SET autocommit = 0;\n{SET} 'x';", 8, "no COMMIT"),
        (PROCEDURE.format(f"{SET} 'x'") + "CALL p();", 10, "not run"),
        (f"CREATE PROCEDURE p() BEGIN SELECT 1; {SET} 'x'; END;", 7, "DELIMITER"),
        ("CALL elsewhere();", 7, "does not define"),
        ("SET @t = 'config_info'; SET @s = CONCAT('DELETE FROM ', @t); PREPARE s FROM @s;\nEXECUTE s;", 8, "not run"),
        (
            f"CREATE TRIGGER t BEFORE INSERT ON config_info FOR EACH ROW SET NEW.content = 'x';\n"
            f"INSERT {INTO} VALUES ('c', 'y');",
            8,
            "trigger",
        ),
    ],
    ids=lambda value: str(value)[:30],
)
def test_statement_with_unknown_effect_is_named(script: str, line: int, reason: str, tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match=rf"(?s)nothing was copied.* line {line} \(.*{reason}"):
        read(tmp_path, START + script)


def test_script_without_tables_uses_the_keys_of_nacos(tmp_path: Path) -> None:
    row = "INTO `config_info` (data_id, group_id, content) VALUES ('a', 'G', '{}');"
    found = read(tmp_path, f"INSERT {row.format(1)} REPLACE {row.format(2)} INSERT IGNORE {row.format(3)}")
    assert contents(found) == "a=2"


def test_ids_of_a_table_without_definition_may_repeat(tmp_path: Path) -> None:
    text = "INSERT INTO config_info (id, data_id, group_id, content) VALUES (0, 'a', 'G', 1), (1, 'b', 'G', 2);"
    assert contents(read(tmp_path, text)) == "a=1 b=2"


def test_change_of_a_row_outside_of_the_file_is_refused(tmp_path: Path) -> None:
    (remark,) = [each for each in read(tmp_path, f"{SET} 'x' WHERE data_id = 'a';") if isinstance(each, Remark)]
    assert (remark.kind, "line 1 (UPDATE" in remark.reason) == ("tables", True)


ACCOUNT = "CREATE TABLE users (username text, password text); INSERT INTO users VALUES ('{}', 'x');\n"
APPLICATION = f"USE shop; {ACCOUNT.format('customer')} UPDATE users SET password = SHA1('\udcff');\n"


def test_tables_of_other_databases_are_not_read(tmp_path: Path) -> None:
    found = read(tmp_path, f"{APPLICATION}USE `nacos`; {START}{ACCOUNT.format('ann')}{APPLICATION}")
    assert [each["username"] for each in rows_of(found, "users")] == ["ann"]


def test_users_of_another_program_are_not_read(tmp_path: Path) -> None:
    found = read(tmp_path, f"{START}CREATE TABLE users (id int, username text); INSERT INTO users VALUES (1, UUID());")
    assert (contents(found), rows_of(found, "users")) == ("a=red b=Green", [])


def test_several_databases_of_nacos_need_a_choice(tmp_path: Path) -> None:
    text = f"USE one; {START}USE two; {START}UPDATE one.config_info SET content = 'x';"
    for database, message in (("", "--database among one, two"), ("three", "but in one, two")):
        with pytest.raises(SettingsError, match=message):
            read(tmp_path, text, database)
    assert [contents(read(tmp_path, text, name)) for name in ("one", "two")] == ["a=x b=x", "a=red b=Green"]


def test_name_of_the_database_may_be_in_only_some_statements(tmp_path: Path) -> None:
    text = f"{CREATE}INSERT INTO `nacos`.`config_info` (data_id, content) VALUES ('a', 'x'); {SET} 'y';"
    assert contents(read(tmp_path, text)) == "a=y"


@pytest.mark.parametrize(
    ("first", "last"),
    [
        ("-- MySQL dump 10.13\n", "-- Dump completed on 2020-01-01\n"),
        (
            "/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;\n",
            "/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;\n",
        ),
        ("/* Navicat Premium Data Transfer */ SET FOREIGN_KEY_CHECKS = 0;\n", "SET FOREIGN_KEY_CHECKS = 1"),
        ("--\n-- PostgreSQL database dump\n--\n", "--\n-- PostgreSQL database dump complete\n--\n\\unrestrict a\n"),
    ],
    ids=["header", "no comments", "Navicat", "pg_dump"],
)
def test_dump_cut_between_tables_is_refused(first: str, last: str, tmp_path: Path) -> None:
    def refusals(text: str) -> list[str]:
        return [each.kind for each in read(tmp_path, text) if isinstance(each, Remark)]

    users = ACCOUNT.format("ann")
    assert refusals(first + START) == refusals(first + START + users) == ["tables"]
    assert refusals(first + START + last) == refusals(f"{first}{START}{users}UNLOCK TABLES;") == []


@pytest.mark.parametrize("order", [("users", "roles"), ("roles", "users")])
def test_script_of_a_nacos_without_permissions_is_whole(order: tuple[str, str], tmp_path: Path) -> None:
    tables = {
        "users": ACCOUNT.format("ann"),
        "roles": "CREATE TABLE roles (username text, role text); INSERT INTO roles VALUES ('ann', 'ROLE_ADMIN');",
    }
    text = f"SET FOREIGN_KEY_CHECKS = 0; {START}{''.join(tables[name] for name in order)}"
    assert [each for each in read(tmp_path, text) if isinstance(each, Remark)] == []
