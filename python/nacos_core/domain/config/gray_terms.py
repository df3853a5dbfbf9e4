"""The name, the priority and the rule of a gray release, as requests give them (docs/reference/rollouts.md).

The core parses the rules and decides which clients match (rust/core/src/configs/rule.rs).
"""

import re
from collections.abc import Callable
from typing import Final

import msgspec

from nacos_core.common.optional_core import check_gray_rule
from nacos_core.errors import Coded, InvalidParameter

type Get = Callable[[str], str | None]
"""Returns a parameter of a request."""

GRAY_NAME_CHARACTERS_MAX: Final = 128

BETA: Final = "beta"
RULE_VERSION: Final = "1.0.0"
"""Version of the JSON that describes a rule (protocol/semantics.md section 4.1)."""

TAGV2: Final = "tagv2"
_TAGV2_KINDS: Final = {RULE_VERSION: TAGV2, "1.1.0": "tagv2-multi"}
"""Kinds of rules in the core, by the versions of the type ``tagv2`` of Nacos."""
_TAGV2_VERSIONS: Final = {kind: version for version, kind in _TAGV2_KINDS.items()}

_PRIORITIES: Final = {"beta": 2**31 - 1, "tag": 2**31 - 2, "label": 1000, "percent": 0, TAGV2: 0}
_CUSTOM_PRIORITY_MAX: Final = 2**31 - 3
"""Beta and tag releases have precedence over all releases that operators name."""
_NAME_MISSING: Final = "Parameter 'grayName' is missing."

_is_name = re.compile(r"[\w\-:.]+").fullmatch


class GrayRefused(InvalidParameter, Coded):
    """The rule of a gray release is invalid. The message says why."""

    status, code = 400, (20011, "gray rule is invalid")


class GrayNameRefused(InvalidParameter, Coded):
    """The name of a gray release is invalid. The message says why."""

    status, code = 400, (20013, "gray name is invalid")


class GrayVersionRefused(InvalidParameter, Coded):
    """The version of a rule is unknown."""

    status, code = 400, (20012, "gray version is invalid")


class Terms(msgspec.Struct, frozen=True):
    """Name, priority and rule of a gray release."""

    name: str
    priority: int
    kind: str
    rule: str


def tag_name(tag: str) -> str:
    """Return the name of the release for a tag."""
    return f"tag_{tag}"


def parse_terms(beta_ips: str | None, tag: str | None, get: Get) -> Terms | None:
    """Return the terms of the gray release that a request publishes, or None if it publishes to all clients.

    Args:
        get: returns the parameters that only this server has: ``grayLabels`` or ``grayPercent``, with ``grayName`` and
            ``grayPriority``.

    Raises:
        GrayRefused: the rule is invalid.
        GrayNameRefused: the name is invalid.
    """
    custom = [
        (kind, rule) for kind, name in (("label", "grayLabels"), ("percent", "grayPercent")) if (rule := get(name))
    ]
    if custom and (len(custom) > 1 or beta_ips or tag):
        raise GrayRefused("A gray release has one rule: one of betaIps, tag, grayLabels and grayPercent.")
    if beta_ips:  # has precedence over a tag, as in Nacos
        return _checked(Terms(BETA, _PRIORITIES["beta"], "beta", beta_ips))
    if tag:
        return _checked(Terms(tag_name(tag), _PRIORITIES["tag"], "tag", tag))
    if not custom:
        if get("grayName") or get("grayPriority"):
            raise GrayRefused("A gray release needs a rule: grayLabels or grayPercent.")
        return None
    kind, rule = custom[0]
    return _checked(
        Terms(_custom_name(get("grayName") or kind), _custom_priority(kind, get("grayPriority")), kind, rule)
    )


def parse_tagv2(name: str, type: str, version: str, expression: str, priority: str) -> Terms:
    """Return the terms of a release by labels in the form of Nacos.

    Raises:
        InvalidParameter: the name, the version or the rule is invalid.
    """
    try:
        if name in (".", ".."):
            raise GrayNameRefused("The name of a gray release must not be '.' or '..'.")
        _custom_name(name)
    except GrayNameRefused as error:  # Nacos has no code of its own for names here
        raise InvalidParameter(f"Param 'grayName' is illegal. {error}") from None
    if type != TAGV2:
        raise GrayRefused(f"Parameter 'grayType' must be {TAGV2}: POST /nacos/v3/admin/cs/config starts other kinds.")
    if version not in _TAGV2_KINDS:
        raise GrayVersionRefused(f"Parameter 'grayVersion' must be {' or '.join(_TAGV2_KINDS)}.")
    return _checked(Terms(name, _custom_priority(TAGV2, priority), _TAGV2_KINDS[version], expression))


def parse_name(get: Get) -> str:
    """Return the name of the gray release that a request refers to.

    Raises:
        GrayNameRefused: the name is missing or invalid.
    """
    name = get("grayName")
    if not name:
        raise GrayNameRefused(_NAME_MISSING)
    return _checked_name(name)


def rule_text(terms: tuple[str, int, str, str]) -> str:
    """Return the rule as Nacos shows it: JSON inside a JSON string."""
    _, priority, kind, rule = terms
    type, version = (TAGV2, _TAGV2_VERSIONS[kind]) if kind in _TAGV2_VERSIONS else (kind, RULE_VERSION)
    return msgspec.json.encode({"type": type, "version": version, "expr": rule, "priority": priority}).decode()


def _checked(terms: Terms) -> Terms:
    if terms.kind == "percent" and "~" in terms.rule:  # only rollouts write exceptions, which 0.4.0 cannot read
        raise GrayRefused("the percentage must be a number from 0 to 100 with at most two decimals")
    try:
        check_gray_rule(terms.kind, terms.rule)
    except ValueError as error:
        raise GrayRefused(str(error)) from None
    return terms


def _custom_name(name: str) -> str:
    if name == BETA or name.startswith(tag_name("")):
        text = "is taken: 'beta' and 'tag_...' belong to betaIps and tag."
        raise GrayNameRefused(f"The name '{name}' of a gray release {text}")
    return _checked_name(name)


def _checked_name(name: str) -> str:
    if len(name) > GRAY_NAME_CHARACTERS_MAX or not _is_name(name):
        text = f"is invalid: use 1 to {GRAY_NAME_CHARACTERS_MAX} letters, digits and - _ . :"
        raise GrayNameRefused(f"The name '{name}' of a gray release {text}")
    return name


def _custom_priority(kind: str, text: str | None) -> int:
    if not text:
        return _PRIORITIES[kind]
    is_number = text.isascii() and text.isdigit() and len(text) <= len(str(_CUSTOM_PRIORITY_MAX))
    if not is_number or int(text) > _CUSTOM_PRIORITY_MAX:
        raise GrayRefused(
            f"The priority of a gray release must be a number from 0 to {_CUSTOM_PRIORITY_MAX}, got '{text}'."
        )
    return int(text)
