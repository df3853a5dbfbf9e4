"""The references of templates, as the readers of formats meet them. The core fills them in."""

import re
from typing import Final

REFERENCE: Final = re.compile(
    r"\$\{\{(?: *+'\$\{\{' *+\}\})?[ \t]*+[\w.:/-]++[ \t]*+(?:\| *+[a-z]++ *+)?\}\}|\$\{\{ *+'\$\{\{' *+\}\}"
)
"""A reference of a template to a named value, also one whose opening is escaped, or such an opening alone."""


def blank_references(content: str) -> str:
    """Return a content that parses: ``1___`` of the same length stands for each reference, and fits any place."""
    return REFERENCE.sub(lambda found: "1".ljust(len(found[0]), "_"), content)


def number_references(content: str) -> str:
    """Return a content for a check of its syntax: each reference becomes a different number of the same length.

    A number is valid wherever a value may stand, and errors keep their lines and columns.
    """
    return REFERENCE.sub(lambda found: str(1 + found.start()).ljust(len(found[0]), "0"), content)
