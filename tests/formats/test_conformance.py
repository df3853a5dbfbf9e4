"""A schema reads a content as `config.live` does, and still as it is written."""

import json
from datetime import date, timedelta
from typing import Literal

import pytest
from pydantic import BaseModel, ConfigDict

from nacos_core.client.building import Builder, Built
from nacos_core.client.model import Config
from nacos_core.formats.validation.schema_process import find_verdict


class Database(BaseModel):
    max_size: int = 5
    port: int


class Shop(BaseModel):
    model_config = ConfigDict(extra="forbid")

    db: Database
    hosts: list[str] = []
    replica: Database | None = None
    limits: dict[str, int] = {}
    timeout: timedelta = timedelta(0)
    until: date | None = None
    mode: Literal["read-only", "open"] = "open"


SCHEMA = json.dumps(Shop.model_json_schema())
BASE = "db:\n  port: 5432\n"
PROD = "---\nspring.config.activate.on-profile: prod\n"


def check(content, type="yaml", schema=SCHEMA):
    return find_verdict(type, schema if isinstance(schema, str) else json.dumps(schema), content.encode())


def is_bound(content, profiles):
    config = Config(
        namespace="public", group="G", data_id="shop.yaml", content=content, md5="", type="yaml", last_modified_ms=0
    )
    return isinstance(Builder("shop.yaml", Shop, spring=True, profiles=profiles).build((config,)), Built)


@pytest.mark.parametrize(
    "content",
    [
        f"{BASE}---\n",
        f"---\n# the shop\n---\n{BASE}",
        f"{BASE}{PROD}hosts: [a]\n",
        f"{BASE}{PROD}db.max-size: 9\n",
        f"{BASE}---\nhosts: [a]\n",
        f"hosts: [a]\n{PROD}{BASE}",
        "db:\n  port: ${DB_PORT:5432}\n",
        "db:\n  max-size: 80\n  port: ${db.max-size}\n",
        "db:\n  port: '5432'\n",
        "db.port: 1\ndb.max_size: 7\n",
        f"{BASE}  maxSize: 10MB\n",
        f"{BASE}hosts: a,b\n",
        *(f"{BASE}timeout: {each}\n" for each in ("30s", "500", "PT1.5S", "'01:30:00'", "${WAIT:2m}", "")),
        f"{BASE}until: 2027-03-01\n",
        f"{BASE}hosts[0]: a\n",
        f"{BASE}replica.port: ${{REPLICA_PORT:1}}\n",
        f"{BASE}limits:\n  a.b: ${{LIMIT:3}}\n",
    ],
)
def test_content_that_an_application_binds_conforms(content):
    assert is_bound(content, "prod")
    assert check(content) == ("fits", "")


@pytest.mark.parametrize(
    ("content", "why"),
    [
        ("# db:\n#   port: 5\n", '"db" is a required property'),
        ("---\n", '"db" is a required property'),
        (f"{BASE}  max-size: many\n", 'at /db/max_size: value is not of type "integer"'),
        (f"{BASE}  max_size: 1\n  max-size: many\n", "at /db/max_size: "),
        (f"{BASE}db.max_size: many\n", "at /db/max_size: "),
        (f"{BASE}  max_size: 1\ndb.max_size: many\n", "at /db/max_size: "),
        (f"{BASE}  max_size: 1\n  maxSize: 2\ndb.max-size: many\n", "at /db/max_size: "),
        (f"{BASE}hosts[0]: a\nhosts[2]: b\n", "the items of the list hosts must be numbered"),
        (f"{BASE}{PROD.replace('prod', 'a & b | c')}hosts: [a]\n", "malformed expression of profiles"),
        ("db.port: many${PORT}\n", "at /db/port: "),
        (f"{BASE}mode: many${{MODE}}\n", "at /mode: "),
        (f"{BASE}timeout: many\n", "at /timeout: "),
        (f"{BASE}until: 2027-13-01\n", "at /until: "),
        (f"{BASE}{PROD}db.max-size: many\n", '"integer", with the profile of document 2'),
        (f"hosts: [a]\n{PROD}hosts: [b]\n", '"db" is a required property'),
        ("db:\n  port: ${DB_PORT:many}\n", "at /db/port: "),
        ("db:\n  port: ${{ db.port }}\n", "at /db/port: "),
        (f"{BASE}replica.port: many\n", "at /replica: "),
        (f"{BASE}hots: a\n", "the schema does not allow this property"),
    ],
)
def test_content_that_an_application_rejects_is_refused(content, why):
    assert not is_bound(content, "prod")
    verdict, reason = check(content)
    assert (verdict, why in reason, "many" in reason) == ("content", True, False), reason


@pytest.mark.parametrize("content", ["db.port: ${DB_PORT}\n", f"{BASE}replica:\n  port: ${{PORT}}\nhosts: ${{HOSTS}}"])
def test_placeholder_without_a_default_is_unknown(content):
    assert check(content) == ("fits", "")


@pytest.mark.parametrize("line", ["db.max-size: 80${N}", "db.max-size: ${N}MB", "mode: read-${X}", "timeout: ${N}s"])
def test_placeholder_that_can_be_filled_validly_conforms(line):
    assert check(f"{BASE}{line}\n") == ("fits", "")


def test_malformed_profile_is_refused_although_each_document_conforms():
    assert "malformed expression" in check(f"a: 1\n{PROD.replace('prod', 'a & b | c')}", schema={"type": "object"})[1]


def test_other_formats_are_checked_only_where_their_draft_demands_it():
    schema = {"properties": {"to": {"format": "email"}}}
    assert check("to: nobody", schema=schema) == ("fits", "")
    assert check("to: nobody", schema=schema | {"$schema": "http://json-schema.org/draft-07/schema#"})[0] == "content"


def test_each_profile_is_checked_with_its_group_and_no_other():
    test = "---\nspring.config.activate.on-profile: test\n"
    assert "document 3" in check(f"hosts: [a]\n{PROD}{BASE}{test}hosts: [b]\n")[1]
    assert check(f"spring.profiles.group.all: prod,test\n{PROD}{BASE}{test}hosts: [b]\n") == ("fits", "")
    assert "at /db/port" in check(f"db.port: many\n{PROD}{BASE}")[1]


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("json", '{"db": {"port": "5432"}}'),
        ("json", '{"db": {"port": 1}, "hosts": "a,b"}'),
        ("json", '{"db": {"port": 1}, "hosts": [1]}'),
        ("json", '{"db": {"port": 1}, "hosts": null}'),
        ("json", '{"db": {"port": 1, "max-size": "many"}}'),
        ("toml", "db.port = '5432'"),
        ("yaml", f"{BASE}hosts: {{a: b}}\n"),
        ("yaml", f"{BASE}  max_size: {{a: 1}}\n"),
        ("yaml", f"{BASE}  max_size: 1.5\n"),
        ("yaml", f"{BASE}  max_size:\n"),
        ("yaml", f"{BASE}hosts.first: a\n"),
        ("yaml", f"db:\n  port: many\n---\n{BASE}"),
    ],
)
def test_value_of_another_type_is_refused(type, content):
    assert check(content, type)[0] == "content"


def test_json_may_have_dotted_keys_and_placeholders():
    assert check('{"db.port": "${PORT:1}", "db.max-size": 2}', "json") == ("fits", "")


KINDS = {
    "oneOf": [
        {"properties": {"kind": {"const": kind}, "app": {"type": "string"}}, "required": ["kind", name]}
        | {"not": {"required": [other]}}
        for kind, name, other in (("a", "x", "y"), ("b", "y", "x"))
    ]
}


@pytest.mark.parametrize(
    ("schema", "content"),
    [
        (KINDS, "kind: a\nx: {app.io/name: shop}\n---\nkind: b\ny: 1\n"),
        ({"properties": {"home": {"pattern": r"^\$"}}}, "home: ${HOME:/root}\n"),
        ({"type": "array", "items": {"type": "integer"}}, "- 1\n---\n"),
        ({"properties": {"a.b": {"type": "integer"}}, "required": ["a.b"]}, "a.b: 1\n"),
        ({"properties": {"child": {"$ref": "#"}, "size": {"type": "integer"}}}, "child.child.Size: 1\n"),
        ({"type": "object"}, "# nothing yet\n"),
    ],
)
def test_content_of_other_programs_conforms(schema, content):
    assert check(content, schema=schema) == ("fits", "")


def test_no_break_space_is_named_as_the_cause():
    verdict, reason = check("db:\n\u00a0\u00a0port: 1\n")
    assert (verdict, "no-break" in reason, "line 2" in reason) == ("type", True, True)
