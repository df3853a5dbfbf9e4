"""Validation of contents before they are published.

A content must match its type, and the JSON Schema of its configuration if there is one. A schema applies to the content
that it is published with and to later ones. A publication with another schema replaces it, and one with an empty schema
removes it (schemas.md). Gray releases are validated against the schema of the formal version, both when they are
published and when they are promoted. A rollback restores the schema of the old content, if that had one.
"""

from enum import StrEnum
from typing import Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.common.wording import Message
from nacos_core.errors import ConfigRefused

SLOW_BYTES_MAX: Final = 3 * 1024 * 1024
"""Longer YAML and TOML cannot be checked: 1 MiB of YAML takes up to 5 s and 75 MiB. Other types have no such limit."""
CHECK_SMALL_BYTES: Final = 8 * 1024
"""Contents up to this size without a JSON Schema are validated in milliseconds. They never wait for slow checks."""
TYPES: Final = ("json", "properties", "toml", "xml", "yaml")
"""Types that can be validated."""
DOCUMENT_TYPES: Final = ("json", "toml", "yaml")
"""Types that can be validated against a JSON Schema."""


class ValidationResult(StrEnum):
    """Result of a check."""

    FITS = "fits"
    TYPE = "type"
    """The content does not match its type."""
    SCHEMA = "schema"
    """The schema is invalid or not supported."""
    CONTENT = "content"
    """The content does not match the schema."""
    UNKNOWN = "unknown"
    """The content exceeds a limit of length, processor time or memory. That counts as invalid."""
    EVADED = "evaded"
    """The content has another type than before, to which the schema does not apply."""
    SLIP = "slip"
    """The content is valid, but applications would miss settings that the replaced one has."""
    UNABLE = "unable"
    """The library for schemas cannot be imported. That says nothing about the content."""


type Verdict = tuple[ValidationResult, str]
"""With its reason."""


class Subject(msgspec.Struct, frozen=True):
    """A content, with the type and the schema to check it against."""

    namespace: str
    group: str
    data_id: str
    type: str
    """Empty if contents of this type are not checked."""
    schema: str
    """Empty if there is no schema."""
    content: bytes
    sets_schema: bool
    """Whether the command sets the schema. Otherwise it is the stored one."""
    evading_type: str = ""
    """The new type, if the stored schema applies to the stored type but not to this one."""
    mask: str = ""
    """Stands for texts that are unknown here. A text that contains it violates no schema."""
    replaced: bytes | None = None
    """The content to compare with for slips; empty if there is none. None: look for no slips."""
    release: str = ""
    """The name of the stored gray release that has the content."""

    @property
    def too_long(self) -> str | None:
        """Return why the content is too long to be checked, or None."""
        if self.type not in ("toml", "yaml") or len(self.content) <= SLOW_BYTES_MAX:
            return None
        return f"it has {len(self.content)} bytes, and the limit for {self.type} is {SLOW_BYTES_MAX}"

    @property
    def is_small(self) -> bool:
        """Return whether the check is certain to take only milliseconds."""
        return not self.schema and max(len(self.content), len(self.replaced or b"")) <= CHECK_SMALL_BYTES


def is_schema(text: str | None) -> bool:
    """Return whether the attribute ``schema`` is meant as a JSON Schema. Nacos keeps any remark there."""
    try:
        return isinstance(msgspec.json.decode(text or "null"), dict | bool)
    except DECODING_ERRORS:
        return False


def explain_unenforced(schema: str, type: str) -> str | None:
    """Return why a server accepts contents of this type that violate their schema; None if it refuses them."""
    if not is_schema(schema):
        return "it is no JSON Schema"
    if type in DOCUMENT_TYPES:
        return None
    return f"schemas apply to the types {', '.join(DOCUMENT_TYPES)}, and the type is {type}"


_REASONS: Final = {
    ValidationResult.TYPE: "not-of-type",
    ValidationResult.SCHEMA: "schema-unfit",
    ValidationResult.CONTENT: "against-schema",
    ValidationResult.EVADED: "evades-schema",
}


class StoredSchemaRefused(ConfigRefused):
    """A check against the stored schema failed. The message may quote that schema."""

    def __init__(self, text: Message, key: Key) -> None:
        super().__init__(text)
        self.key = key


def build_refusal(subject: Subject, verdict: ValidationResult, why: str) -> ConfigRefused:
    """Build the error for a failed check."""
    code = _REASONS.get(verdict, "not-checked")
    text = refusal(code, _describe_failure(subject, verdict, why), name=subject.data_id, why=why)
    if subject.schema and not subject.sets_schema and verdict not in (ValidationResult.TYPE, ValidationResult.EVADED):
        return StoredSchemaRefused(text, (subject.namespace, subject.group, subject.data_id))
    return ConfigRefused(text)


def _describe_failure(subject: Subject, verdict: ValidationResult, why: str) -> str:
    name = f"{subject.group}/{subject.data_id}"
    if subject.release:
        return f"the gray release {subject.release} of {name} does not conform to the schema: {why}; correct or stop it"
    match verdict:
        case ValidationResult.TYPE:
            return f"content is not {subject.type}: {why} (in {name})"
        case ValidationResult.SCHEMA:
            return f"the schema of {name} cannot be used: {why}"
        case ValidationResult.CONTENT:
            return f"the content of {name} does not conform to its schema: {why}"
        case ValidationResult.EVADED:
            text = f"keep its type, use one of {', '.join(DOCUMENT_TYPES)}, or remove the schema"
            return f"the schema of {name} does not apply to the type {why}: {text}"
        case _:
            against = "against its schema" if subject.schema else f"as {subject.type}"
            return f"the content of {name} cannot be checked {against}: {why}"
