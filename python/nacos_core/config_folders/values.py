"""Named values in start data: the entries of ``values.yaml``, and stand-ins for secrets (docs/reference/git.md)."""

import logging
import os
import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple, TypeAlias

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain.namespaces import check_id
from nacos_core.domain.values.rules import check_name, check_size
from nacos_core.errors import InvalidParameter

ValueKey: TypeAlias = tuple[str, str]
"""Namespace and name."""

_FIELDS: Final = ("value", "secret", "sharedWith")
_VARIABLE_START: Final = "NACOS_CORE_STAND_IN_"

_logger = logging.getLogger(__name__)


class SeedValue(NamedTuple):
    """A value as start data gives it."""

    text: str | None
    """None: a secret of which only the name is known."""
    is_secret: bool = False
    shared_with: tuple[str, ...] = ()
    """Sorted."""


def read_values(namespace: str, entries: object, *, allows_secrets: bool) -> dict[ValueKey, SeedValue]:
    """Read a map of names to texts, or to maps with ``value``, ``secret`` and ``sharedWith``.

    Args:
        allows_secrets: a secret may have a text.

    Raises:
        InvalidParameter: an entry is wrong. The message quotes no text.
    """
    if not isinstance(entries, Mapping | None):
        raise InvalidParameter("the values must be a map, such as `db.host: 10.0.0.5`")
    found = {}
    for name, entry in (entries or {}).items():
        check_name(name if isinstance(name, str) else "")
        try:
            value = _read_entry(namespace, entry)
        except InvalidParameter as error:
            raise InvalidParameter(f"value {name}: {getattr(error, 'detail', '') or error}") from None
        if value.is_secret and value.text is not None and not allows_secrets:
            raise InvalidParameter(f"value {name}: a folder has no secrets. Delete its text, and use `value set`")
        check_size(f"{namespace}/{name}", value.text or "", value.shared_with)
        found[namespace, name] = value
    return found


def _read_entry(namespace: str, entry: object) -> SeedValue:
    fields = entry if isinstance(entry, Mapping) else {"value": entry}
    if not fields.keys() <= set(_FIELDS):
        remedy = "Write a nested name with dots, and a text that begins with { in quotes"
        raise InvalidParameter(f"its map can only have {', '.join(_FIELDS)}. {remedy}")
    secret, text, others = str(fields.get("secret", False)).lower(), fields.get("value"), fields.get("sharedWith", [])
    if secret not in ("true", "false"):
        raise InvalidParameter("secret must be true or false")
    if text is None and secret == "false":
        raise InvalidParameter('it has no text. Write "" or "null" in quotes, or {secret: true} for a secret')
    if not isinstance(text, str | None):
        raise InvalidParameter("it must be a text: put it in quotes")
    if text and any("\ud800" <= each <= "\udfff" for each in text):
        raise InvalidParameter("it has the escape of a surrogate: write the character itself")
    return SeedValue(text, secret == "true", tuple(each for each in read_namespaces(others) if each != namespace))


def read_namespaces(listed: object) -> list[str]:
    """Return the ids in a list of namespaces, sorted. Raise ``InvalidParameter`` for anything else."""
    if not isinstance(listed, list | tuple) or not all(isinstance(each, str) and each.strip() for each in listed):
        raise InvalidParameter("a list of namespaces such as [dev, prod] is expected")
    for each in set(listed) - {DEFAULT_NAMESPACE}:
        check_id(each)
    return sorted(set(listed))


def find_stand_in(name: str) -> str:
    """Return the text for a secret of which only the name is known."""
    variable = _VARIABLE_START + re.sub(r"[.-]", "_", name).upper()
    if (text := os.environ.get(variable)) is None:
        text = f"stand-in-for-{name}"
        _logger.warning("the secret %s has the text %s: set %s for another one", name, text, variable)
    return text


def write_values(values: Mapping[str, SeedValue]) -> Iterator[str]:
    """Yield the lines of a file with these values, by name. It has no text of a secret."""
    from nacos_core.domain.config.metadata_yaml import quote

    for name, value in sorted(values.items()):
        entry = "secret: true" if value.is_secret else quote(value.text or "")
        if value.shared_with:
            others = ", ".join(map(quote, value.shared_with))
            entry = f"{'' if value.is_secret else 'value: '}{entry}, sharedWith: [{others}]"
        yield f"{quote(name)}: {{{entry}}}\n" if value.is_secret or value.shared_with else f"{quote(name)}: {entry}\n"
