"""The one type for all that the node or the client has to say about a request (docs/reference/diagnostics.md).

This is not among the results, because every client imports it with its errors.
"""

from typing import Any, Final, Literal, Self

import msgspec
from msgspec.structs import replace

from nacos_core.common.wording import HTTP, Message, Parts, Reader, keep_data, to_parts

type Severity = Literal["note", "warning", "objection", "error"]

OLD_DATA: Final = "old-data"
"""The code of the warning that no leader has confirmed an answer. It decides the exit code of some commands."""


class Diagnostic(msgspec.Struct, frozen=True, rename="camel"):
    """A note, a warning, an objection or an error."""

    code: str
    """For programs and translations. `other` stands for all that have no code of their own."""
    text: str
    """The message, in English. It quotes no secret."""
    remedy: str = ""
    """What to do about it."""
    item: str = ""
    """`NAMESPACE/GROUP/DATA_ID`, or `NAMESPACE/NAME` for a value; empty if it concerns the whole request."""
    arguments: dict[str, str] = {}
    """The names in the text, for programs that translate it. They depend on the code."""
    severity: Severity = "warning"
    """An objection stops a write until it is confirmed."""
    text_parts: Parts = ()
    """The text with its parameters and actions as data; empty if it names none."""
    remedy_parts: Parts = ()
    """The same for the remedy."""

    @classmethod
    def of(
        cls,
        code: str,
        text: Message,
        remedy: Message = "",
        item: str = "",
        arguments: dict[str, str] | None = None,
        **fields: Any,
    ) -> Self:
        """Build one from messages, which may name parameters and actions. ``fields`` are its further fields."""
        fields |= {"text": HTTP.render(text), "text_parts": keep_data(text)}
        fields |= {"remedy": HTTP.render(remedy), "remedy_parts": keep_data(remedy)}
        return cls(code=code, item=item, arguments=arguments or {}, **fields)

    @property
    def parts(self) -> Parts:
        """The text and the remedy as one message."""
        remedy = (": ", *(self.remedy_parts or (self.remedy,))) if self.remedy else ()
        return to_parts((*(self.text_parts or (self.text,)), *remedy))

    def __str__(self) -> str:
        return f"{self.text}: {self.remedy}" if self.remedy else self.text


def reword[Kind: Diagnostic](diagnostic: Kind, reader: Reader) -> Kind:
    """Return a copy whose text and remedy are spelled for this reader."""
    text, remedy = diagnostic.text_parts or diagnostic.text, diagnostic.remedy_parts or diagnostic.remedy
    return replace(diagnostic, text=reader.render(text), remedy=reader.render(remedy))


def to_diagnostic(message: Message, severity: Severity = "warning") -> Diagnostic:
    """Return the diagnostic that a message is or has. Any other message gets one without a code of its own."""
    own = getattr(message, "diagnostic", message)
    return own if isinstance(own, Diagnostic) else Diagnostic.of("other", message, severity=severity)


def pair_warnings(warnings: list[str], diagnostics: list[Diagnostic]) -> None:
    """Fill the one of two lists of an answer that is empty. A node of 0.8.0 sends only the texts."""
    warnings[:] = map(str, diagnostics) if diagnostics else warnings
    diagnostics[:] = diagnostics or map(to_diagnostic, warnings)


def refusal(code: str, text: Message, /, **arguments: str | int) -> Diagnostic:
    """Return the message of an error that has a code, so that the console can word it."""
    return Diagnostic.of(code, text, arguments={name: str(it) for name, it in arguments.items()}, severity="error")
