"""The error of a rejected content names no value, whatever the program's code or its library says about it."""

import traceback
from dataclasses import dataclass, make_dataclass
from typing import TYPE_CHECKING, Annotated, ClassVar, Literal
from uuid import UUID
from zoneinfo import ZoneInfo

import annotated_types as at
import attrs
import msgspec
import pydantic
import pytest
from pydantic_core import PydanticCustomError

import nacos_core
from nacos_core import InvalidSettings
from support import stopped
from support.patience import wait_until
from support.settings import build

if TYPE_CHECKING:
    from logging import Logger

SECRET = "huntr"
RAISED = {
    "value": ValueError,
    "type": TypeError,
    "key": KeyError,
    "assertion": AssertionError,
    "ours": InvalidSettings,
    "msgspec": msgspec.ValidationError,
    "custom": lambda text: PydanticCustomError("bad_pin", text),
    "custom with a known type": lambda text: PydanticCustomError("string_type", text),
    "group": lambda text: ExceptionGroup("several", [ValueError(text)]),
}


def declare(place: str, check) -> type:
    """Return a class that gives its field ``pin`` to a function."""

    @dataclass
    class Twinned:
        logger: ClassVar[Logger]
        pin: str

        def __post_init__(self) -> None:
            check(self.pin)

    hook = {"__post_init__": lambda self: check(self.pin)}
    whole = {"whole": pydantic.model_validator(mode="after")(lambda self: check(self.pin))}
    return {
        "dataclass": make_dataclass("Card", [("pin", str)], namespace=hook),
        "twin": Twinned,
        "struct": msgspec.defstruct("Card", [("pin", str)], namespace=hook),
        "attrs": attrs.make_class("Card", {"pin": attrs.field(type=str, validator=lambda _, __, it: check(it))}),
        "predicate": make_dataclass("Card", [("pin", Annotated[str, at.Predicate(check)])]),
        "model's predicate": pydantic.create_model("Card", pin=Annotated[str, at.Predicate(check)]),
        "field validator": pydantic.create_model("Card", pin=Annotated[str, pydantic.AfterValidator(check)]),
        "model validator": pydantic.create_model("Card", pin=str, __validators__=whole),
    }[place]


PLACES = (
    "dataclass",
    "twin",
    "struct",
    "attrs",
    "predicate",
    "model's predicate",
    "field validator",
    "model validator",
)


def show(schema: type, content: str) -> str:
    """Return all that a log can have of a refusal."""
    refusal = build({"a.yaml": content}, schema)
    return "".join([refusal.reason, "\n", *traceback.format_exception(refusal.error)])


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("raised", RAISED)
def test_text_of_a_validator_is_withheld_at_any_depth(place, raised):
    def check(pin: str) -> None:
        raise RAISED[raised](f"{pin} - at `$.{pin}`") from LookupError(pin)

    card = declare(place, check)
    assert SECRET not in show(card, f"pin: {SECRET}")
    assert SECRET not in show(make_dataclass("Shop", [("card", card)]), f"card.pin: {SECRET}")


@pytest.mark.parametrize("place", PLACES)
def test_literal_text_of_a_validator_is_shown(place):
    def check(pin: str) -> None:
        raise ValueError("a pin has four digits")

    assert "ValueError: a pin has four digits" in show(declare(place, check), f"pin: {SECRET}")


@pytest.mark.parametrize("place", ["predicate", "model's predicate", "field validator"])
def test_withheld_text_leaves_the_field_and_the_class_of_the_exception(place):
    shown = show(declare(place, lambda pin: int(pin)), f"pin: {SECRET}")
    assert shown.startswith("invalid or missing: pin\n")
    assert "raises ValueError" in shown


@pytest.mark.parametrize("make", [make_dataclass, lambda name, fields: pydantic.create_model(name, **dict(fields))])
@pytest.mark.parametrize(
    "hint", [pydantic.ByteSize, pydantic.ImportString, pydantic.HttpUrl, pydantic.IPvAnyAddress, UUID, Literal["a"]]
)
def test_text_of_a_library_quotes_no_value(make, hint):
    schema = make("Card", [("pin", hint)])
    for content in (f"pin: 1{SECRET}", f"pin: 'a - at `$.{SECRET}`'"):
        assert SECRET not in show(schema, content)


def test_custom_error_of_pydantic_is_named_by_its_type():
    shown = show(pydantic.create_model("Card", zone=ZoneInfo), f"zone: {SECRET}")
    assert shown.endswith("zone: Invalid value (zoneinfo_str)\n")


@pytest.mark.parametrize("callback", ["check", "on_change"])
def test_log_has_the_frames_of_a_callback_but_not_its_text(callback, caplog):
    def count(settings: dict) -> None:
        int(settings["pin"])

    with stopped.server() as server, nacos_core.connect(server.address) as client:
        server.config.publish("a.yaml", "pin: 1")
        settings = client.config.live("a.yaml", dict, **{callback: count})
        server.config.publish("a.yaml", f"pin: {SECRET}")
        wait_until(lambda: "keeping the last valid settings" in caplog.text)
    assert ("in count" in caplog.text, SECRET in caplog.text) == (True, False)
    assert SECRET in str(settings.error.__cause__.__context__)


def test_logged_traceback_has_no_frame_whose_variables_hold_the_content(nacos_client, caplog) -> None:
    """Sentry sends the local variables of each frame."""

    def check(settings: dict[str, str]) -> None:
        int(settings["pin"])

    nacos_client.config.publish("pin.yaml", "pin: '12'")
    settings = nacos_client.config.live("pin.yaml", dict[str, str], check=check)
    nacos_client.config.publish("pin.yaml", "pin: hunter")
    (record,) = wait_until(lambda: [each for each in caplog.records if each.exc_info])
    assert [each.name for each in traceback.extract_tb(record.exc_info[2])] == ["check"]
    assert settings.value == {"pin": "12"}
