"""The objections to the text of a value (docs/reference/objections.md)."""

from collections.abc import Iterator

from nacos_core.common.objections import Objection
from nacos_core.common.wording import Parameter
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values
from nacos_core.formats import spaces
from nacos_core.formats.masking import hiding


def object_to_value(values: Values, change: ValueChange, *, is_typed: bool) -> Iterator[Objection]:
    """Object to an emptied value, to a password in a plain one, and to a text that applications may misread.

    Args:
        is_typed: a person has given the text. Otherwise clients have it already.
    """
    name, text, old = change.name, change.text, values.get(change.reference)
    if text == "" and is_typed and old is not None and old.current.text:
        why = f"the value {name} would become empty"
        yield Objection("empties", why, "check that the variable of your shell is set", change.reference)
    if not text:
        return
    if not change.is_secret:
        had_secret = old is not None and hiding.is_evident_secret(name, old.current.text or "")
        if not had_secret and hiding.is_evident_secret(name, text):
            why = f"{change.reference} looks like a secret, but every viewer could read it as a plain value"
            hide = t"{Parameter('secret', True)} keeps it hidden; in a folder, write {{secret: true}}"
            yield Objection.of("plain-secret", why, hide, change.reference)
        if is_typed and _has_odd_end(text) and not (old is not None and _has_odd_end(old.current.text or "")):
            why = f"the value {name} begins or ends with a no-break space, which becomes a part of its text"
            yield Objection("text-unfit", why, "remove that", change.reference, {"kind": "no-break"})
    elif is_typed and (old is None or text != old.current.text):
        for kind, why, remedy in _doubt_secret(text):
            yield Objection("text-unfit", f"the secret {name} {why}", remedy, change.reference, {"kind": kind})


def _has_odd_end(text: str) -> bool:
    return spaces.changes_plain_text(text[:1] + text[-1:], is_key=False)


def _doubt_secret(text: str) -> Iterator[tuple[str, str, str]]:
    if text != text.strip() and "\n" not in text.strip():
        yield "space", "begins or ends with white space, which nobody can see later", "remove that"
    if "#{" in text or "}" in text.partition("${")[2]:
        yield "braces", "has a part that Spring takes for a placeholder or an expression", "choose one without braces"
