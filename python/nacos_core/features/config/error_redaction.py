"""Errors of writes that reveal nothing about configurations that the user may not read (docs/reference/users.md)."""

from collections.abc import Callable
from typing import Final

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import Key
from nacos_core.errors import ConfigRefused, NacosCoreError, OverQuota, QuotaLevel
from nacos_core.formats.validation.schema import StoredSchemaRefused

NO_DETAILS: Final = "the details need the permission to read it"


def hide_usage(may_read: Callable[[Key], bool], namespace: str, error: NacosCoreError) -> NacosCoreError:
    """Return the error of a write, without the schema or the number of configurations if the user may not read them."""
    if isinstance(error, StoredSchemaRefused) and not may_read(error.key):
        name = "/".join(error.key[1:])
        text = f"the content of {name} does not pass the check against its schema: {NO_DETAILS}"
        return ConfigRefused(refusal("against-schema", text, name=error.key[2], why=NO_DETAILS))
    if not isinstance(error, OverQuota) or error.level is QuotaLevel.SIZE:
        return error
    if may_read(("*" if error.level is QuotaLevel.CLUSTER else namespace, "*", "*")):
        return error
    return OverQuota(error.level, f"the {error.level.value} has as many configurations as its quota allows")
