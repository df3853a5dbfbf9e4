"""The diagnostics of edits of keys. After an objection, an application may not get what the author means."""

from collections.abc import Iterable
from typing import Final

from msgspec.structs import asdict, replace

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.names import Key
from nacos_core.common.objections import Objection, ObjectionCode
from nacos_core.common.wording import Message, Parameter
from nacos_core.results.keys import Spelling, WarningCode

_CONFIRMED_AS: Final[dict[str, ObjectionCode]] = {
    "stays-text": "type-changes",
    "loses-digits": "type-changes",
    "unlike-before": "type-changes",
    "other-spelling": "replaces-content",
    "filled-in": "text-unfit",
}
"""The warnings that share the code of an objection. Its argument ``kind`` has their own."""


def warn_of_key(
    code: WarningCode, key: str, text: str, remedy: Message = "", *, is_objection: bool = False, **arguments: str
) -> Diagnostic:
    """Return a warning or an objection about a key."""
    severity = "objection" if is_objection else "warning"
    return Diagnostic.of(code, text, remedy, arguments={"key": key, **arguments}, severity=severity)


def name_spelling(spelling: Spelling) -> Parameter:
    """Return the parameter that gives a value this type."""
    return Parameter("spelling", spelling, f"--as {spelling}")


def list_objections(config: Key, diagnostics: Iterable[Diagnostic]) -> list[Objection]:
    """Return the objections among the diagnostics about the keys of a configuration."""
    found = []
    for each in (each for each in diagnostics if each.severity == "objection"):
        code = _CONFIRMED_AS.get(each.code, each.code)
        arguments = each.arguments | ({} if code == each.code else {"kind": each.code})
        found.append(replace(Objection(**asdict(each)), code=code, item="/".join(config), arguments=arguments))
    return found
