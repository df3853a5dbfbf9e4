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
from nacos_core.limits import CONTENT_CHARACTERS_MAX

CONTENT_BYTES_MAX: Final = 4 * CONTENT_CHARACTERS_MAX
"""Maximum UTF-8 length of a content with the maximum number of characters."""
VALIDATION_SLOW_BYTES_MAX: Final = 256 * 1024
"""Longer YAML and TOML contents are not checked against their type. JSON, XML and properties have no such limit."""
SCHEMA_FAST_BYTES_MAX: Final = 1024 * 1024
"""Longer JSON contents are not checked against a JSON Schema."""
SCHEMA_SLOW_BYTES_MAX: Final = 256 * 1024
"""Longer YAML and TOML contents are not checked against a JSON Schema."""
CHECK_SMALL_BYTES: Final = 8 * 1024
"""Contents up to this size without a JSON Schema are validated in milliseconds. They never wait for slow checks."""


TYPES: Final = {
    "json": CONTENT_BYTES_MAX,
    "properties": CONTENT_BYTES_MAX,
    "toml": VALIDATION_SLOW_BYTES_MAX,
    "xml": CONTENT_BYTES_MAX,
    "yaml": VALIDATION_SLOW_BYTES_MAX,
}
"""Types that can be validated, with the maximum length of the content."""
DOCUMENT_TYPES: Final = {
    "json": SCHEMA_FAST_BYTES_MAX,
    "toml": SCHEMA_SLOW_BYTES_MAX,
    "yaml": SCHEMA_SLOW_BYTES_MAX,
}
"""Types that can be validated against a JSON Schema, with the maximum length of the content."""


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
    """The check needs more time or memory than allowed."""
    EVADED = "evaded"
    """The content has another type than before, to which the schema does not apply."""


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

    @property
    def too_long(self) -> str | None:
        """Return why the content is too long to check it against its schema, or None."""
        bytes_max = DOCUMENT_TYPES.get(self.type) if self.schema else None
        if bytes_max is None or len(self.content) <= bytes_max:
            return None
        return f"{self.type} of more than {bytes_max} bytes takes too long"

    @property
    def is_small(self) -> bool:
        """Return whether the check is certain to take only milliseconds."""
        return not self.schema and len(self.content) <= CHECK_SMALL_BYTES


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
    text = refusal(_REASONS.get(verdict, "not-checked"), _describe_failure(subject, verdict, why), name=subject.data_id)
    if subject.schema and not subject.sets_schema and verdict not in (ValidationResult.TYPE, ValidationResult.EVADED):
        return StoredSchemaRefused(text, (subject.namespace, subject.group, subject.data_id))
    return ConfigRefused(text)


def _describe_failure(subject: Subject, verdict: ValidationResult, why: str) -> str:
    name = f"{subject.group}/{subject.data_id}"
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
