"""Finds references to named values in contents that are not marked as templates, for warnings."""

import re
from contextlib import suppress
from typing import Final

from nacos_core.domain.values.rules import TEMPLATE_BYTES_MAX
from nacos_core.errors import CoreMissing

_REFERENCE: Final = re.compile(r"\$\{\{ *+(?:[\w-]++/)?\w[\w.-]*+ *+(?:\| *+\w++ *+)?\}\}", re.ASCII)


def find_reference(content: str) -> str:
    """Return the first text that would be a reference if the content were a template; empty if there is none."""
    found = _REFERENCE.search(content)
    return found[0] if found else ""


def list_references(content: str) -> list[str]:
    """Return all such texts, without their spaces."""
    return [each.replace(" ", "") for each in _REFERENCE.findall(content)]


def list_fillable(content: str, format: str) -> list[str]:
    """Do as ``list_references``, without those that a template would leave as they are, as it does in comments."""
    found = list_references(content)
    if found and len(data := content.encode()) <= TEMPLATE_BYTES_MAX:
        with suppress(CoreMissing, ValueError):  # only the core knows the places, and only those of a valid template
            from nacos_core._core import Template

            filled = {"/".join(filter(None, each)) for each in Template(data, format).references}
            return [each for each in found if each[3:-2].partition("|")[0] in filled]
    return found
