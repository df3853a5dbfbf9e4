"""Checks of the targets that administrators add."""

import re
from base64 import b64encode
from collections.abc import Callable
from typing import Final, get_args

from nacos_core.common.diagnostics import refusal
from nacos_core.common.suggestions import guess_of
from nacos_core.domain.urls import check_url
from nacos_core.errors import InvalidParameter
from nacos_core.features.webhooks.events import EventType
from nacos_core.features.webhooks.state import Format, Target

TYPES: Final[tuple[str, ...]] = tuple(each for each in get_args(EventType) if each != "webhook.test")
FORMATS: Final[tuple[Format, ...]] = get_args(Format)
SECRET_PREFIX: Final = "whsec_"
_SECRET_BYTES: Final = 32
NAMESPACES_COUNT_MAX: Final = 100
GROUPS_COUNT_MAX: Final = 100
_ROBOT_SECRET_CHARACTERS_MAX: Final = 256


class Secrets:
    """The source of the secrets of new targets."""

    def __init__(self, random_bytes: Callable[[int], bytes]) -> None:
        self._random_bytes = random_bytes

    def make(self) -> str:
        """Return a secret in the form of the Standard Webhooks specification."""
        return SECRET_PREFIX + b64encode(self._random_bytes(_SECRET_BYTES)).decode()


def read_format(text: str) -> Format:
    """Return the format of this name, or raise ``InvalidParameter``."""
    for each in FORMATS:
        if each == text:
            return each
    raise InvalidParameter(f"unknown format {text[:64]!r}{guess_of(text[:64], FORMATS)} (known: {', '.join(FORMATS)})")


def read_types(text: str) -> tuple[str, ...]:
    """Return the event types of a list with commas, or raise ``InvalidParameter``. ``review`` stands for its types."""
    chosen: set[str] = set()
    for name in read_list(text):
        found = {each for each in TYPES if name in (each, each.partition(".")[0])}
        if not found:
            guess = guess_of(name[:64], TYPES)
            raise InvalidParameter(
                refusal(
                    "unknown-event", f"unknown event {name[:64]!r}{guess} (known: {', '.join(TYPES)})", name=name[:64]
                )
            )
        chosen |= found
    return tuple(each for each in TYPES if each in chosen)


def read_groups(text: str) -> tuple[str, ...]:
    """Return a filter by group: the wanted groups, or the unwanted ones with ``!``."""
    groups = read_list(text)
    if len(groups) > GROUPS_COUNT_MAX:
        raise InvalidParameter(f"a webhook names at most {GROUPS_COUNT_MAX} groups")
    for each in groups:
        if not re.fullmatch(r"!?[^\s!*]{1,128}", each):
            raise InvalidParameter(f"{each[:128]!r} is no group: give whole names, separated by commas")
    if len({each.startswith("!") for each in groups}) > 1:
        raise InvalidParameter("name either the wanted groups, or the unwanted ones with !, but not both")
    return groups


def read_list(text: str) -> tuple[str, ...]:
    """Return the different items of a list with commas. Raise ``InvalidParameter`` for an empty item."""
    items = tuple(dict.fromkeys(each.strip() for each in text.split(","))) if text else ()
    if "" in items:  # such as "$A,$B" with unset variables, which must not mean "all"
        raise InvalidParameter(f"the list {text[:64]!r} has an empty item")
    return items


def check(target: Target) -> None:
    """Raise ``InvalidParameter`` for a target that cannot work. The messages never repeat a secret or the URL."""
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,63}", target.name):
        text = "the name of a webhook has 1 to 64 letters, digits, dots, hyphens and underscores"
        raise InvalidParameter(refusal("name-not-plain", text))
    check_url(target.url)
    if target.robot_secret and target.format not in ("dingtalk", "feishu"):
        raise InvalidParameter("only the formats dingtalk and feishu have a robot secret")
    if len(target.robot_secret) > _ROBOT_SECRET_CHARACTERS_MAX:
        raise InvalidParameter(f"a robot secret has at most {_ROBOT_SECRET_CHARACTERS_MAX} characters")
    if len(target.namespaces) > NAMESPACES_COUNT_MAX:
        raise InvalidParameter(f"a webhook names at most {NAMESPACES_COUNT_MAX} namespaces")
