"""Typed settings read env files as python-dotenv and pydantic-settings do. TOML and env are no formats of Spring."""

import io
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Annotated

import pydantic
import pydantic_settings
import pytest
from dotenv import dotenv_values
from pydantic_settings import BaseSettings, SettingsConfigDict

from nacos_core.client.building import choose_format
from nacos_core.integrations.pydantic import ConfigSource
from support.patience import wait_until
from support.settings import LIBRARIES, build, declare, refuse

CONTENT = """# a comment
SECRET_KEY="abc" # quotes
export SINGLE='a "b" \\' # c'
PLAIN = some words # a comment
HASH=a#b
LINES="one\\ntwo
three"
EMPTY=
BARE
URL=postgres://${FROM_OUTSIDE}/${PLAIN}?a=${MISSING:-1}${MISSING}
a.b[0]=dotted
A__B=nested
JSON=["a", "b"]
TWICE=1
TWICE=2
名字=值
"""


@pytest.mark.parametrize("content", [CONTENT, CONTENT.replace("\n", "\r\n"), "\ufeffA=1", "", "# nothing\n"])
def test_mapping_equals_that_of_python_dotenv(content, monkeypatch, caplog):
    monkeypatch.setenv("FROM_OUTSIDE", "db1")
    expected = dict(dotenv_values(stream=io.StringIO(content.removeprefix("\ufeff"))))
    assert (build({"app.env": content}, dict), caplog.text) == (expected, "")


@pytest.mark.parametrize(
    ("data_id", "type", "format"),
    [("app.env", "text", "env"), (".env", "text", "env"), (".env.prod", "text", "env"), ("app", "env", "env")],
)
def test_name_or_type_selects_the_format(data_id, type, format):
    assert choose_format(data_id, type) == format


@dataclass
class Pool:
    size: int = 1
    hosts: list[str] = field(default_factory=list)


@pytest.mark.parametrize("library", LIBRARIES)
def test_variables_fill_the_fields_of_any_class(library, caplog):
    fields = {"secret_key": str, "debug": bool, "hosts": list[str], "ports": list[int], "pool": Pool, "text": str}
    fields |= {"wait": timedelta, "unset": int}
    content = 'SECRET_KEY="abc"\nDEBUG=False # off\nHOSTS=["a,b", "c"]\nPORTS=1, 2\nPOOL__SIZE=5\nPOOL__HOSTS=[]\n'
    found = build({"app.env": f"{content}TEXT=[1]\nWAIT=30s\nUNSET"}, declare(library, fields))
    values = [getattr(found, name) for name in fields]
    assert (values, caplog.text) == (
        ["abc", False, ["a,b", "c"], [1, 2], Pool(5), "[1]", timedelta(seconds=30), None],
        "",
    )


def test_env_file_is_a_layer_and_has_sections():
    layers = {"base.yaml": "pool: {size: 2, hosts: [a]}", "prod.env": "POOL__SIZE=3"}
    assert build(layers, Pool, section="pool") == Pool(3, ["a"])


class Database(pydantic.BaseModel):
    host: str = "localhost"
    pool_size: int = 1


NoDecode = getattr(pydantic_settings, "NoDecode", None)
OF_NEWER_VERSIONS = [
    ({}, "WORDS=a b,c"),
    ({"env_prefix": "APP_"}, "DEBUG=true\napp_port=1"),
    ({"env_nested_delimiter": "_", "env_nested_max_split": 1}, "DB_POOL_SIZE=2\nVAULT_TOKEN=t"),
]
"""pydantic-settings 2.6 lacks ``NoDecode`` and that limit, and fills a field from a name without the prefix."""


class Shop(BaseSettings):
    model_config = SettingsConfigDict(extra="ignore")
    debug: bool = False
    port: int | None = 80
    token: str = pydantic.Field("", validation_alias="VAULT_TOKEN")
    db: Database = Database()
    limits: dict[str, int] = {}
    origins: list[str] | str = []
    words: Annotated[list[str], NoDecode, pydantic.BeforeValidator(lambda text: text.split())] = pydantic.Field(
        default=[], validate_default=False
    )


@pytest.mark.parametrize(
    ("options", "content"),
    [
        ({}, 'DEBUG=on\nVAULT_TOKEN=t\nDB={"host": "a"}\nLIMITS={"a.b": 1}\nORIGINS=["x"]\nOTHER=1'),
        ({"env_prefix": "APP_"}, "app_port=1\nVAULT_TOKEN=t\nAPP_ORIGINS=x,y"),
        ({"env_nested_delimiter": "__"}, "DB__HOST=a\nDB__POOL_SIZE=2\nLIMITS__Reads=3"),
        ({"env_ignore_empty": True}, "PORT=\nDEBUG="),
        ({"env_parse_none_str": "null"}, "PORT=null"),
        ({"extra": "allow"}, "PORT=1\nREGION=north\nLOG__LEVEL=info"),
        *(OF_NEWER_VERSIONS if NoDecode else ()),
    ],
)
def test_class_gets_the_same_as_from_its_env_file(options, content, tmp_path):
    kind = type("Shop", (Shop,), {"model_config": SettingsConfigDict(**options), "__module__": __name__})
    (tmp_path / ".env").write_text(content)
    expected = kind(_env_file=tmp_path / ".env")
    assert build({"app.env": content}, kind).model_dump() == expected.model_dump()


def test_source_reloads_an_env_file(nacos_client):
    class Settings(BaseSettings):
        model_config = SettingsConfigDict(env_prefix="APP_")
        secret_key: str

        @classmethod
        def settings_customise_sources(cls, settings_cls, **others):
            return (ConfigSource(settings_cls, nacos_client, "app.env"),)

    nacos_client.config.publish("app.env", 'APP_SECRET_KEY="abc" # old')
    assert Settings().secret_key == "abc"
    nacos_client.config.publish("app.env", "APP_SECRET_KEY=def")
    wait_until(lambda: Settings().secret_key == "def")


def test_line_that_dotenv_would_skip_is_refused_without_its_text():
    refusal = build({"app.env": 'SIZE=1\n\nPASSWORD="secret\n'}, Pool)
    assert (refusal.reason, "secret" in str(refusal.error)) == ("cannot be read as env, line 3", False)


def test_interpolation_is_bounded():
    content = "A=0123456789\n" + "A=${A}${A}\n" * 60
    assert "too large" in refuse({"app.env": content}, dict)


@pytest.mark.parametrize(("spring", "has_warnings"), [(False, False), (True, True)])
def test_toml_gets_warnings_about_spring_only_on_request(spring, has_warnings, caplog):
    kind = declare(
        "dataclass", {"loggers": dict[str, dict[str, str]], "wait": timedelta, "version": str, "format": str}
    )
    content = 'wait = 30\nversion = 1.10\nformat = "${time}"\n[loggers."uvicorn.error"]\nlevel = "INFO"\n'
    found = build({"app.toml": content}, kind, spring=spring)
    assert spring or found.loggers == {"uvicorn.error": {"level": "INFO"}}
    assert bool(caplog.text) == has_warnings
