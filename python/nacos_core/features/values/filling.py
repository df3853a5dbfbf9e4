"""Fills values into templates. The core finds their places and quotes them (docs/reference/values.md).

Members do this while they apply the log, so a change of the results needs a new cluster version.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.common.wording import action
from nacos_core.domain.values.rules import TEMPLATE_BYTES_MAX
from nacos_core.errors import CommandRefused
from nacos_core.features.values.state import Value, Values, reference_of
from nacos_core.formats.content_types import format_of

if TYPE_CHECKING:
    from nacos_core._core import Template


_NAMED_COUNT_MAX: Final = 5


class Filling(NamedTuple):
    """A finished content, as the core takes it."""

    content: bytes
    references: list[str]
    """The full names of its values."""


class Filler:
    """Fills templates with the stored values, or as they will be once some have changed."""

    def __init__(self, values: Values, changed: Iterable[Value] = ()) -> None:
        self._values = values
        self.changed = {each.reference: each for each in changed}

    def find(self, reference: str, namespace: str) -> Value | None:
        """Return a value if the templates of a namespace may refer to it."""
        value = self.changed.get(reference) or self._values.get(reference)
        return value if value is not None and value.is_known_in(namespace) else None

    def may_change(self, reference: str) -> bool:
        """Return whether a value gets another text. Never reveal this for a secret: it would confirm a guess."""
        new, old = self.changed.get(reference), self._values.get(reference)
        return new is not None and (new.is_secret or old is None or old.current.text != new.current.text)

    def find_texts(self, key: Key, template: Template) -> dict[tuple[str, str], tuple[str, bool]]:
        """Return the values of a template as the core takes them. Raise ``CommandRefused`` if some are missing."""
        texts: dict[tuple[str, str], tuple[str, bool]] = {}
        missing = []
        for namespace, name in template.references:
            reference = reference_of(namespace or key[0], name)
            if (value := self.find(reference, key[0])) is None:
                missing.append(reference)
            else:
                texts[namespace, name] = value.current.text or "", value.is_secret
        if missing:
            raise self._refuse_missing(key, missing)
        return texts

    def fill(self, key: Key, content: bytes, type: str) -> Filling:
        """Return the finished content of a template.

        Raises:
            CommandRefused: it cannot be filled in. The message quotes no value.
        """
        template = parse(key, content, type)
        texts = self.find_texts(key, template)
        try:
            finished = template.fill(texts)
        except ValueError as error:
            raise _refuse(key, str(error)) from None
        if not finished or finished.isspace():
            raise _refuse(key, "it would be blank, which clients take for a removal")
        return Filling(finished, list(dict.fromkeys(reference_of(it[0] or key[0], it[1]) for it in texts)))

    def _refuse_missing(self, key: Key, missing: list[str]) -> CommandRefused:
        for reference in missing:
            stored = self._values.get(reference)
            if stored is not None and stored.is_known_in(key[0]):
                text = f"the value {reference} is in use by {'/'.join(key)}: remove its references first"
                return CommandRefused(refusal("value-in-use", text, name=key[2]))
        names = ", ".join(missing[:_NAMED_COUNT_MAX])
        names += f" and {len(missing) - _NAMED_COUNT_MAX} more" if len(missing) > _NAMED_COUNT_MAX else ""
        namespace, name = missing[0].split("/", 1)
        if namespace == key[0]:
            remedy = t"create it with {action('value set', name, namespace=namespace)}"
        else:
            remedy = t"{namespace} must have it and share it with {key[0]}"
        why = t"{_name(key)} refers to a missing value ({names}): {remedy}"
        return CommandRefused(refusal("missing-value", why, name=key[2], namespace=namespace, value=name))


def parse(key: Key, content: bytes, type: str) -> Template:
    """Return a template with the places of its references. Raise ``CommandRefused`` if it is none."""
    from nacos_core._core import Template  # commands load this module without the core

    if len(content) > TEMPLATE_BYTES_MAX:
        raise _refuse(key, f"a template has at most {TEMPLATE_BYTES_MAX} bytes, and this one has {len(content)}")
    try:
        return Template(content, format_of(key[2], type))
    except ValueError as error:
        raise _refuse(key, str(error)) from None


def has_references(key: Key, content: bytes, type: str) -> bool:
    """Return whether a content is meant as a template: it has a reference, or a malformed one."""
    try:
        return b"${{" in content and bool(parse(key, content, type).references)
    except CommandRefused:
        return True


def _name(key: Key) -> str:
    """A preview has no group, because it is not stored."""
    return "/".join(key) if key[1] else "the template"


def _refuse(key: Key, why: str) -> CommandRefused:
    return CommandRefused(f"the values of {_name(key)} cannot be filled in: {why}")
