"""The meaning of a content for each kind of class. tests/sdk/test_spring_binding.py compares it with Spring Boot."""

import enum
import json
import os
from dataclasses import dataclass, field
from datetime import date, timedelta
from logging import Logger
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, NewType, TypeAliasType, TypedDict

import msgspec
import pydantic
import pytest
from pydantic.alias_generators import to_camel

from nacos_core import SettingsError
from support.settings import LIBRARIES, build, declare, refuse

each_library = pytest.mark.parametrize("library", LIBRARIES)
each_mode = pytest.mark.parametrize("spring", [False, True])
Mode = enum.Enum("Mode", {"READ_ONLY": "ro", "OFF": "none"})
Rights = enum.Flag("Rights", ["READ", "WRITE"])


@dataclass
class Pool:
    max_size: int = 8
    hosts: list[str] = field(default_factory=list)


@dataclass
class Shop:
    name: str = ""
    pool: Pool = field(default_factory=Pool)


@pytest.fixture(autouse=True)
def environment(monkeypatch) -> dict[str, str]:
    monkeypatch.setattr(os, "environ", variables := {"DB_HOST": "db1"})
    return variables


def read(name: str, content: str, kind: Any, library: str = "dataclass", **options: Any) -> Any:
    return build({name: content}, declare(library, {"value": kind}), **options).value


@each_mode
@each_library
@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.yaml", "my-shop:\n  main-pool:\n    max-size: 200\t# a tab before it"),
        ("a.yaml", "myShop.mainPool.maxSize: 200"),
        ("a.yaml", "my_shop:\n  MAIN_POOL.MAX_SIZE: '200'"),
        ("a.yaml", "my-shop.main-pool.max-size: 1\n---\nmy-shop: {mainPool: {max_size: 200}}"),
        ("a.properties", "my-shop.main-pool.max-size=1\r\n#---\r\nmyShop.main_pool.maxSize : 0xC8"),
        ("a.json", '{"my-shop.main-pool": {"maxSize": 200}}'),
        ("a.toml", "[my-shop]\nmain-pool.max-size = 200"),
    ],
)
def test_names_are_relaxed_at_every_depth(name, content, library, spring, caplog) -> None:
    schema = declare(library, {"main_pool": declare(library, {"max_size": int})})
    assert build({name: content}, schema, section="my_shop", spring=spring).main_pool.max_size == 200
    assert not caplog.text


@pytest.mark.thorough
@each_mode
@each_library
@pytest.mark.parametrize(
    ("kind", "text", "expected"),
    [
        (str, "246810", "246810"),
        (str, "2026-01-01", "2026-01-01"),
        (str, "2026-13-45", "2026-13-45"),
        (str, "true", "true"),
        (Path, "2026", Path("2026")),
        (date, "2026-01-01", date(2026, 1, 1)),
        (bool, "on", True),
        (float, "1e3", 1000.0),
        (int, "10MB", 10 * 1024 * 1024),
        (timedelta, "500ms", timedelta(milliseconds=500)),
        (timedelta, "5m", timedelta(minutes=5)),
        (timedelta, "pt1m30s", timedelta(seconds=90)),
        (Mode, "read-only", Mode.READ_ONLY),
        (Mode, "ro", Mode.READ_ONLY),
        (Mode, "off", Mode.OFF),
        (Literal["1", "2"], "2", "2"),
        (list[int], "80, 443", [80, 443]),
        (set[str], "a", {"a"}),
        (tuple[str, timedelta], "1,2s", ("1", timedelta(seconds=2))),
    ],
)
def test_field_decides_the_type_of_a_value(kind, text, expected, library, spring, caplog) -> None:
    assert read("a.yaml", f"value: {text}", kind, library, spring=spring) == expected
    assert read("a.properties", f"value={text}", kind, library, spring=spring) == expected
    assert not caplog.text


@each_mode
@pytest.mark.parametrize(
    ("content", "kind", "expected"),
    [
        (r"value=\t", str, "\t"),
        (r"value=Dear\u0020", str, "Dear "),
        ("value=a\\\n   b\\:\\\\", str, "ab:\\"),
        (r"value[]=a, b\,c", list[str], ["a", "b,c"]),
        ("value[1].max-size=2\nvalue[0].hosts[0]=h", list[Pool], [Pool(8, ["h"]), Pool(2)]),
        ("value[/a.b]=x\nvalue.c.d=y\nvalue.c.d.e=z", dict[str, str], {"/a.b": "x", "c.d": "y", "c.d.e": "z"}),
        ("value[eu.west].max-size=2", dict[str, Pool], {"eu.west": Pool(2)}),
        ("value.404=x", dict[int, str], {404: "x"}),
        ("value.a=1\nvalue.a.b=2\nvalue.c.d=3", dict, {"a": "1", "a.b": "2", "c": {"d": "3"}}),
    ],
)
def test_properties_have_escapes_indexes_and_keys(content, kind, expected, spring) -> None:
    assert read("a.properties", content, kind, spring=spring) == expected


@pytest.mark.parametrize(
    ("name", "content", "kind", "plain", "of_spring", "warning"),
    [
        ("a.yaml", "value: ${DB_HOST:x}", str, "${DB_HOST:x}", "db1", "keeping the placeholder of value in a.yaml"),
        ("a.yaml", "value: 30", timedelta, timedelta(seconds=30), timedelta(seconds=0.03), "taking value in a.yaml"),
        ("a.yaml", "value: 1KB", pydantic.ByteSize, 1000, 1024, "the unit of value"),
        ("a.yaml", "value: 1.10", str, "1.10", "1.1", "value in a.yaml has no quotes"),
        ("a.yaml", "value: NO", str, "NO", "false", "value in a.yaml has no quotes"),
        ("a.yaml", "value:", list[str], None, [], "the empty value"),
        ("a.yaml", "value:", str, None, "", "the empty value"),
        ("a.yaml", "value: {/api: x}", dict[str, str], {"/api": "x"}, {"api": "x"}, "the key of value./api"),
        ("a.json", '{"value": {"[a-z]": 1}}', dict[str, int], {"[a-z]": 1}, {"a-z": 1}, "the key of value[a-z]"),
        ("a.yaml", "value: {a.b: 1}", dict, {"a.b": 1}, {"a": {"b": 1}}, "the key of value.a.b"),
        ("a.yaml", "value: 1\nspring.config.activate.on-profile: dev", int, 1, None, "Spring would skip"),
        ("a.properties", "value=a ", str, "a", "a ", "the blanks at the end of value"),
    ],
)
def test_earlier_meaning_stays_with_a_warning(name, content, kind, plain, of_spring, warning, caplog) -> None:
    assert read(name, content, kind, "pydantic") == plain
    if not any(each in name + content for each in ("${", "spring.", ".properties")):  # nothing points to Spring
        assert not caplog.text
        assert read(name, content, kind, "pydantic", profiles=[]) == plain
    assert warning in caplog.text
    assert read(name, content, kind, "pydantic", spring=True) == of_spring


@each_mode
@pytest.mark.parametrize(
    ("content", "warning"),
    [
        ("pool.max-sise=s3cret", "ignoring pool.max-sise in a.properties; did you mean max_size?"),
        ("pool.colour=s3cret", "ignoring pool.colour in a.properties: the class has no such field"),
        ("name=a\nname.first=s3cret", "ignoring name.first in a.properties: the field has another structure"),
        ("pool=s3cret\npool.max-size=1", "ignoring pool in a.properties: the field has another structure"),
        ("name=s3cret\nname=b", "ignoring one value of name in a.properties: the document sets it twice"),
        ("pool.hosts=a\npool.hosts[0]=s3cret", "ignoring one value of pool.hosts[0] in a.properties"),
        ("spring.config.import=file:s3cret", "ignoring spring.config.import in a.properties"),
        ("password\\:s3cret=1", "ignoring * in a.properties"),
    ],
)
def test_unused_value_is_named_but_not_quoted(content, warning, spring, caplog) -> None:
    assert isinstance(build({"a.properties": content}, Shop, spring=spring), Shop)
    assert len(caplog.messages) == 1
    assert warning in caplog.text
    assert "s3cret" not in caplog.text


@pytest.mark.thorough
@each_mode
@each_library
@pytest.mark.parametrize("unread", ["a=1\na.b=2", "a.b=1\na=2", "a[999999999]=1", "a=${a}", "a[x=1", "a..b=", ".=1"])
def test_unread_part_never_refuses_a_content(unread, library, spring) -> None:
    assert read("a.properties", f"{unread}\nvalue=1", int, library, spring=spring) == 1


@each_library
@pytest.mark.parametrize(
    ("content", "kind", "problem"),
    [
        ("value[999999999]=s3cret", list[str], "the list value must be numbered from [0] without a gap"),
        ("value=${DB_PORT:80}s3cret", int, "value has a placeholder, which needs spring=True"),
        ("value=30s3cret", timedelta, "value"),
        ("value=s3cret", Mode, "value"),
    ],
)
def test_value_that_does_not_fit_is_refused_by_its_name(content, kind, problem, library) -> None:
    text = refuse({"a.properties": content}, declare(library, {"value": kind}))
    assert problem in text
    assert "s3cret" not in text


def test_later_layer_merges_mappings_and_replaces_lists() -> None:
    layers = {
        "a.yaml": "name: a\npool: {max-size: 1, hosts: [x, y]}",
        "b.properties": "pool.maxSize=2\npool.hosts[0]=z",
    }
    assert build(layers, Shop) == Shop("a", Pool(2, ["z"]))


PROFILES = """
name: general
spring.profiles.group.live: prod,eu
---
name: development
spring.config.activate.on-profile: dev, test
---
name: europe
spring: {config: {activate: {on-profile: prod & (eu | !us)}}}
---
name: older form
spring.profiles: old
---
name: pod
spring.config.activate.on-cloud-platform: kubernetes
"""


@each_mode
@pytest.mark.parametrize(
    ("given", "variables", "active", "expected"),
    [
        ("test", {"SPRING_PROFILES_ACTIVE": "live"}, "old", "development"),
        (None, {"SPRING_PROFILES_ACTIVE": "live"}, "old", "europe"),
        (None, {}, "${NONE:old}", "older form"),
        (["prod", "us"], {}, "", "general"),
        ([], {}, "dev", "general"),
        ([], {"KUBERNETES_SERVICE_HOST": "h", "KUBERNETES_SERVICE_PORT": "1"}, "", "pod"),
    ],
)
def test_profiles_choose_the_documents(given, variables, active, expected, spring, environment, caplog) -> None:
    environment |= variables
    content = f"spring.profiles.active: {active}{PROFILES}"
    assert build({"a.yaml": content}, Shop, profiles=given, spring=spring).name == expected
    assert not caplog.text


def test_documents_that_no_profile_chooses_are_named(caplog) -> None:
    assert build({"a.yaml": PROFILES}, Shop).name == "general"
    assert "ignoring document 2, document 3, document 4, document 5 in a.yaml: no profile is active" in caplog.text


def test_section_must_be_in_one_of_the_documents() -> None:
    content = "a: 1\n---\nshop.name: x\nspring.config.activate.on-profile: dev"
    assert build({"a.yaml": content}, Shop, section="shop", profiles="prod") == Shop()
    assert "there is no section shops" in refuse({"a.yaml": content}, Shop, section="shops")
    assert "there is no section shop" in refuse({"a.yaml": "shop:"}, Shop, section="shop")


def test_separator_beside_a_comment_separates_nothing() -> None:
    content = "name=a\n{}\nspring.config.activate.on-profile=dev"
    assert build({"a.properties": content.format("#---")}, Shop, spring=True).name == "a"
    for lines in ("# note\n#---", "#---\n# note"):
        assert build({"a.properties": content.format(lines)}, Shop, spring=True).name == ""


def test_malformed_profiles_are_refused() -> None:
    assert "parentheses" in refuse({"a.yaml": "spring.config.activate.on-profile: a & b | c"}, Shop)
    with pytest.raises(SettingsError, match="profiles must be"):
        build({"a.yaml": ""}, Shop, profiles=True)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("${DB_HOST}:${base.the-port}", "db1:80"),
        ("${db.host}", "db1"),
        ("${NONE:${base.url}}", "http://db1"),
        ("${NONE:a:b}", "a:b"),
        ("${NONE:}", ""),
        ("${gsm://one} ${gsm://two}", "secret //two"),
        ("${base.${KEY:url}}", "http://db1"),
        ("\\${DB_HOST}", "${DB_HOST}"),
        ("${DB_HOST", "${DB_HOST"),
    ],
)
def test_placeholders_come_from_the_environment_and_all_layers(text, expected, caplog) -> None:
    layers = {
        "a.json": json.dumps({"shop.name": text, "db.host": "overridden"}),
        "b.yaml": "base: {thePort: 80, url: 'http://${DB_HOST}'}\ngsm://one: secret",
    }
    assert build(layers, Shop, section="shop", spring=True).name == expected
    assert not caplog.text


def test_placeholder_without_a_value_stays_with_a_warning(caplog) -> None:
    assert build({"a.yaml": "name: ${NONE}"}, Shop, spring=True).name == "${NONE}"
    assert "the placeholder of name in a.yaml as text: it has no value" in caplog.text
    assert "a placeholder of max-size has no value" in refuse({"a.yaml": "max-size: ${NONE}"}, Pool, spring=True)


class Early(pydantic.BaseModel):
    later: Later


class Later(pydantic.BaseModel):
    max_size: int = 8


def test_model_may_name_a_later_class() -> None:
    assert build({"a.yaml": "later.max-size: 2"}, Early).later.max_size == 2


def test_aliases_and_validators_of_pydantic_get_their_values() -> None:
    class Model(pydantic.BaseModel, alias_generator=to_camel):
        main_pool: Pool
        hosts: list[str] = pydantic.Field(validation_alias=pydantic.AliasChoices("SERVERS", "nodes"))
        parts: Annotated[list[str], pydantic.BeforeValidator(lambda text: text.split(";"))]
        token: pydantic.SecretStr

    value = build({"a.yaml": "main-pool.max-size: 2\nnodes: a,b\nparts: a,b;c\ntoken: 123"}, Model)
    assert (value.main_pool, value.hosts, value.parts) == (Pool(2), ["a", "b"], ["a,b", "c"])
    assert value.token.get_secret_value() == "123"


def test_union_of_models_is_chosen_by_its_library() -> None:
    class Disk(pydantic.BaseModel):
        kind: Literal["disk"]
        max_size: int

    class Cloud(pydantic.BaseModel):
        kind: Literal["cloud"]
        bucket_name: str

    value = read("a.yaml", "value: {kind: cloud, bucket-name: 7}", Disk | Cloud, "pydantic")
    assert value == Cloud(kind="cloud", bucket_name="7")


@each_library
@pytest.mark.parametrize(
    ("kind", "text", "expected"),
    [(Rights, "2", Rights.WRITE), (bool | str, "1", True), (int | str, "1.0", 1), (int | str, "1.10", "1.10")],
)
def test_number_stays_one_where_the_library_takes_it(kind, text, expected, library) -> None:
    assert read("a.yaml", f"value: {text}", kind, library) == expected


def test_null_for_a_text_is_empty_with_a_warning(caplog) -> None:
    assert build({"a.yaml": "name:"}, Shop, spring=True) == Shop()
    assert build({"a.yaml": "name:"}, Shop) == Shop()
    assert not caplog.text
    assert build({"a.yaml": "name:\nspring.application.name: shop"}, Shop) == Shop()
    assert 'taking the empty name in a.yaml as ""' in caplog.text


@dataclass
class Box[Item]:
    max_size: Item


class Sized(TypedDict):
    max_size: str


class Renamed(msgspec.Struct, rename="camel"):
    max_size: str


class Checked[Item](pydantic.BaseModel):
    max_size: Item


@pytest.mark.parametrize(
    ("library", "kind", "expected"),
    [
        ("dataclass", Box[str], Box("1")),
        ("dataclass", Box[NewType("Name", str)], Box("1")),
        ("dataclass", Sized, {"max_size": "1"}),
        ("dataclass", Renamed, Renamed("1")),
        ("dataclass", Later, Later(max_size=1)),
        ("pydantic", Checked[str], Checked[str](max_size="1")),
        ("pydantic", TypeAliasType("Alias", Box[str]), Box("1")),
        ("pydantic", pydantic.RootModel[Later], pydantic.RootModel[Later](Later(max_size=1))),
    ],
)
def test_other_kinds_of_classes_follow_the_same_rules(library, kind, expected) -> None:
    assert read("a.yaml", "value.max-size: 1", kind, library) == expected


def test_class_in_a_model_may_name_a_type_that_only_type_checkers_import() -> None:
    @dataclass
    class Logged:
        log: ClassVar[Logger]
        max_size: int

    assert read("a.yaml", "value.max-size: 1", Logged, "pydantic") == Logged(1)
