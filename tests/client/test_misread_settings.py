"""A value is read as its author means it, or the content is refused. A doubtful edit does not pass in silence."""

from annotationlib import Format, get_annotations
from dataclasses import dataclass, field
from decimal import Decimal
from itertools import permutations
from typing import TYPE_CHECKING, Annotated, ClassVar

import msgspec
import pydantic
import pydantic_settings
import pytest
from pydantic_settings import BaseSettings

from nacos_core.client.model import Refusal
from nacos_core.formats.validation.schema_process import find_verdict
from support.settings import LIBRARIES, build, declare, refuse

if TYPE_CHECKING:
    from logging import Logger

each_library = pytest.mark.parametrize("library", LIBRARIES)
BROKEN_LISTS = ["['a.test','b.test']", "[a.test,b.test]", '["a.test","b.test",]', "[a.test]", '["a"', '["a"] b', "[1,"]
BROKEN_LISTS += ["('a','b')", '{"a","b"}', "a,b]", "[ ,]", "[[::1]:80,[::2]:80]", "[“a”]"]
TEXTS = [*BROKEN_LISTS, "[]", '["a,b", "c"]', "[1, 2]", "[[1], [2]]", '{"a": 1}', "{'a': 1}", "{a: 1}", "{}", "null"]
TEXTS += ["19.90", "1234567890.123456789", "010", "1e3", "1_000", "-0", "12345678901234567890", "True", "no", "a b"]
KINDS = [str, int, float, bool, Decimal, int | None, str | None, int | str, list[str], list[int], list[str] | None]
KINDS += [set[str], tuple[int, ...], list[list[int]], dict[str, int], dict[str, int] | None, list[str] | str]


def compare(kind: type[BaseSettings], content: str, tmp_path) -> tuple[str | None, str | None]:
    """Return what we and pydantic-settings make of an env file; None for a refusal."""
    (tmp_path / ".env").write_text(content, "utf-8")
    try:
        theirs = repr(kind(_env_file=tmp_path / ".env"))
    except pydantic.ValidationError, pydantic_settings.SettingsError:
        theirs = None
    ours = build({"app.env": content}, kind)
    return None if isinstance(ours, Refusal) else repr(ours), theirs


@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_variable_means_the_same_as_for_pydantic_settings(kind, tmp_path) -> None:
    """We also take ``a,b`` for a list, and numbers for its texts. So only the brackets must be refused by both."""
    schema = pydantic.create_model("Shop", __base__=BaseSettings, value=(kind, ...))
    results = {text: compare(schema, f"VALUE={text}", tmp_path) for text in TEXTS}
    compared = {text: both for text, both in results.items() if both[1] is not None or text in BROKEN_LISTS}
    assert {text: both for text, both in compared.items() if both[0] != both[1]} == {}


@pytest.mark.parametrize("case_sensitive", [False, True])
@pytest.mark.parametrize("names", [("host_name", "hostname"), ("host_name",), ("hostname",)])
def test_similar_variables_fill_the_same_fields_as_for_pydantic_settings(names, case_sensitive, tmp_path) -> None:
    class Base(BaseSettings, extra="ignore", case_sensitive=case_sensitive):
        pass

    schema = pydantic.create_model("Shop", __base__=Base, **dict.fromkeys(names, (str, "")))
    for count in (1, 2):
        for lines in permutations(["HOST_NAME=Shop", "hostname=db1", "HOSTN_AME=x"], count):
            ours, theirs = compare(schema, "\n".join(lines), tmp_path)
            assert ours == theirs, lines


@each_library
@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("a.env", "HOST_NAME=Shop\nHOSTNAME=db1", ("Shop", "db1")),
        ("a.env", "HOSTNAME=db1", (None, "db1")),
        ("a.yaml", "host-name: Shop", ("Shop", None)),
        ("a.properties", "HOSTNAME=db1\nHost-Name=Shop", ("Shop", "db1")),
    ],
)
def test_similar_names_reach_only_their_own_fields(library, name, content, expected) -> None:
    found = build({name: content}, declare(library, {"host_name": str, "hostname": str}))
    assert (found.host_name, found.hostname) == expected


@each_library
def test_broken_list_is_refused_in_each_format(library) -> None:
    schema = declare(library, {"hosts": list[str]})
    for text in BROKEN_LISTS:
        for name, content in {"a.env": f"HOSTS={text}", "a.properties": f"hosts={text}"}.items():
            assert "is malformed" in refuse({name: content}, schema), content
    for text in ("[::1]:80,[::2]:80", "[::1]", "[::1],[fe80::1%eth0]", "a,[::1]", "[a-z]+,[0-9]+", "{id},{name}"):
        assert build({"a.env": f"HOSTS={text}"}, schema).hosts == text.split(",")


@each_library
@pytest.mark.parametrize("text", ["19.90", "1234567890.123456789", "-0.10", "1.5e+3", "7"])
def test_decimal_keeps_its_digits(library, text) -> None:
    schema = declare(library, {"price": Decimal, "prices": list[Decimal]})
    contents = {
        "a.yaml": "price: X\nprices: [X]",
        "a.json": '{"price": X, "prices": [X]}',
        "a.toml": "price = X\nprices = [X]",
        "a.env": "PRICE=X\nPRICES=[X]",
    }
    for name, content in contents.items():
        found = build({name: content.replace("X", text)}, schema)
        assert [str(found.price), *map(str, found.prices)] == [str(Decimal(text))] * 2, name


def test_number_is_not_rounded_on_its_way() -> None:
    schema = declare("pydantic", {"id": int, "fee": Annotated[Decimal, pydantic.BeforeValidator(lambda each: each)]})
    found = build({"a.json": '{"id": 12345678901234567891.0, "fee": 0.10}'}, schema)
    assert (found.id, str(found.fee)) == (12345678901234567891, "0.10")


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.yaml", "shop:\n~~pool: 50"),
        ("a.yaml", "shop:\n  pool:~50"),
        ("a.yaml", "hosts:\n  -~a\n  -~b"),
        ("a.yaml", "a: 1\nhost: db1~"),
        ("a.yaml", "a: 1\nhost: db1~# the first"),
        ("a.yaml", "a: 1\nb:~2\nc: 3"),
        ("a.properties", "a=1\nhost=~db1"),
        ("a.toml", "[shop]\n~~pool = 50"),
        ("a.json", '{\n~"pool": 50}'),
    ],
)
def test_no_break_space_is_named(name, content) -> None:
    refusal = build({name: content.replace("~", "\xa0")}, dict)
    assert ("no-break" in str(refusal.error), "no-break" in refusal.reason) == (True, True)


def test_server_names_a_no_break_space_in_toml() -> None:
    assert "line 2 contains a no-break" in find_verdict("toml", "", "[shop]\n\xa0pool = 50".encode())[1]


def test_no_break_space_within_a_text_stays() -> None:
    assert build({"a.yaml": "a: 5\xa0€\nb: '\xa0'\nc: Prix:\xa05"}, dict) == {
        "a": "5\xa0€",
        "b": "\xa0",
        "c": "Prix:\xa05",
    }


def test_class_variable_may_have_a_type_of_type_checkers() -> None:
    @dataclass
    class Base:
        logger: ClassVar[Logger]
        size: int = 1

    @dataclass
    class Part(Base):
        pass

    class Shop(msgspec.Struct):
        part: Part
        logger: ClassVar[Logger | None] = None

    assert build({"a.yaml": "part.size: 0x10"}, Shop) == Shop(Part(16))
    for kind in (Base, Shop):
        assert "Logger" in get_annotations(kind, format=Format.STRING)["logger"], "the class is as it was"


def test_classes_around_such_a_class_variable_keep_their_rules() -> None:
    @dataclass
    class Tree[Leaf]:
        logger: ClassVar[Logger]
        leaf: Leaf
        sizes: dict[str, Annotated[int, msgspec.Meta(le=9)]] = field(default_factory=dict)

        def __post_init__(self) -> None:
            if self.leaf == 13:
                raise ValueError("unlucky")

    class Wood(msgspec.Struct, rename="upper", forbid_unknown_fields=True):
        trees: list[Tree[int] | None]
        name: str = "oak"

    assert build({"a.yaml": "trees: [{leaf: '1'}]"}, Wood) == Wood([Tree(1)])
    for content, problem in {
        "trees: [{sizes.a: 1}]": "missing required field `leaf`",
        "trees: [{leaf: 1, sizes.a: 10}]": "<= 9",
        "trees: [{leaf: 13}]": "unlucky",
        "{trees: [], other: 1}": "unknown field",
    }.items():
        assert problem in str(build({"a.yaml": content}, Wood).error)


@dataclass
class Database:
    port: int = 0
    pool: int = 0


@dataclass
class Shop:
    discount: float = 0
    db: Database = field(default_factory=Database)
    spares: list[Database] = field(default_factory=list)


@pytest.mark.parametrize(
    ("name", "old", "new", "lost"),
    [
        ("a.yaml", "discount: 0.1", "discont: 0.2", "discount"),
        ("a.yaml", "db: {port: 1}", "db: {prot: 1}", "db.port"),
        ("a.yaml", "spares: [{port: 1}]", "spare: [{port: 1}]", "spares.*.port"),
        ("a.yaml", "db:\n  port: 1\n  pool: 2", "db:\n  port: 1\npool: 2", "db.pool"),
        ("a.env", "DB__PORT=1", "DB_PORT=1", "db.port"),
        ("a.env", 'DB={"port": 1}', 'DB={"prt": 1}', "db.port"),
    ],
)
def test_edit_that_loses_a_value_to_a_similar_key_is_rejected(name, old, new, lost) -> None:
    assert build({name: new}, Shop, before={name: old}).reason.startswith(f"{lost} has lost its value")
    base = {"base.yaml": "discount: 0.5\ndb: {port: 5, pool: 5}"}
    assert build(base | {name: new}, Shop, before=base | {name: old}).layer == 1


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("discount: 0.1", "other: 1"),
        ("discount: 0.1", "DISCOUNT: 0.1\ndiscounts: 1"),
        ("discount: 0.1\ndiscounts: 1", "discounts: 2"),
        ("db: {port: 1}", "db: {pool: 1}"),
        ("db: {port: 1}", "web: {port: 1}"),
    ],
)
def test_ordinary_edit_passes(old, new) -> None:
    assert isinstance(build({"a.yaml": new}, Shop, before={"a.yaml": old}), Shop)


def test_change_that_a_later_layer_hides_gets_a_warning(caplog) -> None:
    before = {"base.yaml": "discount: 0.1\ndb.port: 1", "prod.env": "DISCOUNT=0.5"}
    build(before | {"base.yaml": "discount: 0.1\ndb.port: 2"}, Shop, before=before)
    assert not caplog.text
    assert build(before | {"base.yaml": "discount: 0.2"}, Shop, before=before).discount == 0.5
    assert caplog.messages == ["the change of discount in base.yaml has no effect: prod.env overrides it"]
