"""A constraint on a field is enforced or its class is refused, whichever library has declared either."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from enum import Enum
from typing import Annotated, NamedTuple, NewType, NotRequired, TypedDict

import annotated_types as at
import attrs
import msgspec
import pydantic
import pytest
from pydantic import Field, SecretBytes, SecretStr

from nacos_core import SettingsError
from nacos_core.client.building import Builder
from nacos_core.client.model import Refusal
from support import settings

Share = Annotated[float, at.Le(1)]
type Alias = Annotated[float, Field(le=1)]


@dataclass
class Box[Item]:
    item: Item


@dataclass
class ShareBox(Box[Share]):
    pass


@dataclass
class Chain:
    item: Share
    next: Chain | None = None


class Entry(TypedDict):
    item: NotRequired[Share]


class Pair(NamedTuple):
    item: Share


class Model(pydantic.BaseModel):
    item: Annotated[float, msgspec.Meta(le=1)]


@attrs.define
class Validated:
    item: float = attrs.field(validator=attrs.validators.le(1))


CLASSES = {
    "dataclass": lambda hint: make_dataclass("Shop", [("value", hint)]),
    "struct": lambda hint: msgspec.defstruct("Shop", [("value", hint)]),
    "attrs": lambda hint: attrs.define(type("Shop", (), {"__annotations__": {"value": hint}})),
    "pydantic": lambda hint: pydantic.create_model("Shop", value=(hint, ...)),
}


def build(schema, content):
    return settings.build({"a.yaml": content}, schema)


def assert_enforced(schema, good, bad):
    assert not isinstance(taken := build(schema, f"value: {good}"), Refusal), taken
    refusal = build(schema, f"value: {bad}")
    assert isinstance(refusal, Refusal)
    assert "value" in refusal.reason, refusal


@pytest.mark.parametrize("library", CLASSES)
@pytest.mark.parametrize(
    ("hint", "good", "bad"),
    [
        (Annotated[float, Field(le=1)], "1", "15"),
        (Share, "1", ".nan"),
        (Annotated[int, msgspec.Meta(gt=0)], "1", "0"),
        (pydantic.PositiveInt, "1", "0"),
        (pydantic.conint(ge=1, lt=3), "2", "3"),
        (pydantic.FiniteFloat, "2", ".inf"),
        (Annotated[Decimal, at.Interval(ge=0, le=1)], "0.10", "1.01"),
        (Annotated[timedelta, at.Lt(timedelta(minutes=1))], "59s", "2m"),
        (Annotated[float, at.MultipleOf(0.1)], "0.3", "0.35"),
        (pydantic.constr(pattern="^[a-z]+$", max_length=3), "abc", "ab1"),
        (Annotated[list[int], at.Len(1, 2)], "[1]", "[1, 2, 3]"),
        (at.LowerCase[str], "a", "A"),
        (Annotated[datetime, at.Timezone(...)], "2026-01-01T00:00:00Z", "2026-01-01T00:00:00"),
        (Annotated[SecretStr, Field(min_length=4)], "abcd", "abc"),
        (Annotated[int | None, Field(le=1)], "null", "2"),
    ],
)
def test_constraint_is_enforced_in_each_kind_of_class(library, hint, good, bad):
    assert_enforced(CLASSES[library](hint), good, bad)


@pytest.mark.parametrize(
    ("hint", "content"),
    [
        (Share | None, "{}"),
        (Share | str, "{}"),
        (Alias, "{}"),
        (NewType("Part", Share), "{}"),
        (Sequence[Share], "[0, {}]"),
        (tuple[int, Share], "[7, {}]"),
        (frozenset[Share], "[{}]"),
        (dict[str, list[Share]], "{{a: [{}]}}"),
        (dict[Annotated[int, at.Le(1)], str], "{{{}: a}}"),
        (Box[Share], "{{item: {}}}"),
        (ShareBox, "{{item: {}}}"),
        (Chain, "{{item: 0, next: {{item: {}}}}}"),
        (Entry, "{{item: {}}}"),
        (Pair, "[{}]"),
        (list[Model], "[{{item: {}}}]"),
        (Validated, "{{item: {}}}"),
    ],
    ids=str,
)
def test_constraint_is_enforced_at_any_depth(hint, content):
    assert_enforced(CLASSES["dataclass"](hint), content.format(1), content.format(15))


def test_default_breaks_no_constraint_but_the_same_value_in_a_content_does():
    @dataclass
    class Server:
        port: Annotated[int, at.Gt(0)] = 0
        name: str = ""

    @dataclass
    class Shop:
        servers: list[Server] = field(default_factory=list)

    assert build(Shop, "servers: [{name: a}]") == Shop([Server(0, "a")])
    refusal = build(Shop, "servers: [{port: 0}]")
    assert str(refusal.error) == "invalid settings in a.yaml: Expected a value > 0 - at `$.servers[0].port`"


@pytest.mark.parametrize(
    ("hint", "name"),
    [
        (pydantic.StrictInt, "Strict"),
        (pydantic.FilePath, "PathType"),
        (list[Annotated[int, pydantic.AfterValidator(abs)]], "AfterValidator"),
        (pydantic.constr(to_lower=True), "to_lower"),
        (Annotated[Decimal, Field(decimal_places=2)], "decimal_places"),
        (Annotated[datetime, at.Timezone(UTC)], "Timezone"),
    ],
)
def test_class_with_a_constraint_that_cannot_be_enforced_is_refused(hint, name):
    with pytest.raises(SettingsError, match=f"the constraint {name} of Shop.value cannot be enforced"):
        Builder("a.yaml", CLASSES["dataclass"](hint))


def test_field_of_pydantic_as_the_default_of_a_dataclass_is_refused():
    with pytest.raises(SettingsError, match="write Annotated"):
        Builder("a.yaml", make_dataclass("Shop", [("value", float, Field(le=1))]))


def test_annotation_that_is_no_constraint_is_left_alone():
    hint = Annotated[int, "seconds", at.Unit("s"), Field(description="a"), pydantic.PlainSerializer(str)]
    assert build(CLASSES["dataclass"](hint), "value: 15").value == 15


@pytest.mark.parametrize("library", CLASSES)
@pytest.mark.parametrize(
    ("hint", "content", "expected"),
    [
        (SecretStr, "246810", SecretStr("246810")),
        (SecretStr | None, "horse", SecretStr("horse")),
        (dict[str, SecretStr], "{a: 010}", {"a": SecretStr("010")}),
        (list[SecretStr], "a,b", [SecretStr("a"), SecretStr("b")]),
        (SecretBytes, "horse", SecretBytes(b"horse")),
        (pydantic.Secret[int], "12", pydantic.Secret(12)),
        (pydantic.HttpUrl, "http://a.example", pydantic.HttpUrl("http://a.example")),
    ],
)
def test_type_of_pydantic_works_in_each_kind_of_class(library, hint, content, expected):
    assert build(CLASSES[library](hint), f"value: {content}").value == expected


@pytest.mark.parametrize("library", CLASSES)
def test_enum_with_numbers_works_in_each_kind_of_class(library):
    mode = Enum("Mode", ["FAST", "READ_ONLY"])
    found = build(CLASSES[library](dict[mode, list[mode]]), "value: {fast: [read-only, 1]}").value
    assert found == {mode.FAST: [mode.READ_ONLY, mode.FAST]}


@pytest.mark.parametrize("library", CLASSES)
def test_pattern_has_the_meaning_of_the_library_that_declares_it(library):
    assert_enforced(CLASSES[library](Annotated[str, Field(pattern=r"^\p{Ll}+$")]), "cd", r'"cd\n"')
    assert_enforced(CLASSES[library](Annotated[str, Field(pattern=re.compile("^(?!a)"))]), "b", "a")
    assert_enforced(CLASSES[library](Annotated[str, msgspec.Meta(pattern="^(?!a)")]), "b", "a")


@pytest.mark.parametrize(
    ("library", "constraint"),
    [
        ("dataclass", Field(pattern="^sk_")),
        ("struct", Field(pattern="^sk_")),
        ("pydantic", msgspec.Meta(pattern="^sk_")),
    ],
)
def test_pattern_on_a_secret_is_enforced(library, constraint):
    assert_enforced(CLASSES[library](Annotated[SecretStr, constraint]), "sk_1", "pk_1")


@pytest.mark.parametrize(
    ("library", "hint", "problem"),
    [
        ("pydantic", Annotated[SecretStr, Field(pattern="a")], "pattern of Shop.value needs a plain str"),
        ("pydantic", Annotated[SecretStr | None, Field(pattern="a")], "pattern of Shop.value needs a plain str"),
        ("pydantic", list[Annotated[SecretStr, Field(pattern="a")]], "pattern of Shop.value needs a plain str"),
        ("pydantic", Annotated[SecretStr, pydantic.StringConstraints(to_lower=True)], "to_lower of Shop.value needs"),
        ("pydantic", Annotated[pydantic.HttpUrl, Field(pattern="a")], "pattern of Shop.value needs a plain str"),
        ("dataclass", Annotated[list[str], Field(pattern="a")], "pattern of Shop.value needs a plain str"),
        ("dataclass", Annotated[str, Field(pattern="(?!a)")], "cannot read the pattern of Shop.value"),
        ("struct", Annotated[float, msgspec.Meta(multiple_of=0.1)], r"in Shop.value: use MultipleOf\(0.1\)"),
        ("struct", Annotated[int | None, msgspec.Meta(le=5)], "Meta of Shop.value"),
        ("dataclass", Annotated[SecretStr, msgspec.Meta(min_length=8)], "Meta of Shop.value"),
        ("dataclass", list[Annotated[Decimal, msgspec.Meta(ge=0)]], "Meta of Shop.value"),
    ],
)
def test_constraint_that_would_reject_valid_values_is_refused_with_its_field(library, hint, problem):
    with pytest.raises(SettingsError, match=problem):
        Builder("a.yaml", CLASSES[library](hint))


@pytest.mark.parametrize(("library", "step", "good"), [("struct", 0.25, "0.75"), ("pydantic", 0.1, "0.3")])
def test_exact_multiple_of_msgspec_is_enforced(library, step, good):
    assert_enforced(CLASSES[library](Annotated[float, msgspec.Meta(multiple_of=step)]), good, "0.35")


def test_named_tuple_takes_a_mapping_only_in_a_model():
    assert build(CLASSES["pydantic"](Pair), "value: {item: 1}").value == Pair(1)
    assert build(CLASSES["dataclass"](Pair), "value: {item: 1}").reason == "value: expected array"
