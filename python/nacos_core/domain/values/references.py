"""Finds references to named values in contents that are not marked as templates, for warnings."""

import re
from typing import Final

_REFERENCE: Final = re.compile(r"\$\{\{ *+(?:[\w-]++/)?\w[\w.-]*+ *+(?:\| *+\w++ *+)?\}\}", re.ASCII)


def find_reference(content: str) -> str:
    """Return the first text that would be a reference if the content were a template; empty if there is none."""
    found = _REFERENCE.search(content)
    return found[0] if found else ""


def list_references(content: str) -> list[str]:
    """Return all such texts, without their spaces."""
    return [each.replace(" ", "") for each in _REFERENCE.findall(content)]
