"""The warnings about values that are not applied, or that mean something else to Spring. They quote no value."""

from enum import Enum
from typing import Final


class Note(Enum):
    """The text of a warning. It gets the names of the values, and then that of their configuration."""

    UNREAD = "ignoring %s in %s: the class has no such field"
    MISSPELLED = "ignoring %s in %s; did you mean %s?"
    MISFIT = "ignoring %s in %s: the field has another structure"
    REPEATED = "ignoring one value of %s in %s: the document sets it twice"
    HIDDEN = "the change of %s in %s has no effect: %s overrides it"
    EMPTY = "ignoring %s in %s: it is empty, so the field keeps its default"
    OPTION = "ignoring %s in %s: a content cannot set options of pydantic-settings"
    IMPORT = "ignoring %s in %s: imports are not followed; give the data ids as layers"
    NO_PROFILE = "ignoring %s in %s: no profile is active; pass profiles= or set SPRING_PROFILES_ACTIVE"
    CONDITION = "applying %s in %s, which Spring would skip for its profile; pass spring=True or profiles="
    PLACEHOLDER = "keeping the placeholder of %s in %s as text; pass spring=True to resolve it"
    REFERENCE = "keeping the reference of %s in %s as text; to make that a template, publish it with values=True"
    UNRESOLVED = "keeping the placeholder of %s in %s as text: it has no value and no default"
    SECONDS = "taking %s in %s as seconds, where Spring takes milliseconds; add a unit such as 30s, or pass spring=True"
    DECIMAL_SIZE = "taking the unit of %s in %s as a power of 1000, where Spring takes 1024; pass spring=True"
    UNQUOTED = "%s in %s has no quotes, so Spring takes it for a number or a boolean and changes its text; add quotes"
    BLANKS = "dropping the blanks at the end of %s in %s, which Spring keeps; remove them, or pass spring=True"
    NULL = 'taking the empty %s in %s as None, where Spring takes "" or []; write null, or pass spring=True'
    NULL_TEXT = 'taking the empty %s in %s as "", as Spring does; write "", or pass spring=True'
    KEY = 'Spring splits or shortens the key of %s in %s; for the same key in both, write "[key]" and pass spring=True'


ABOUT_SPRING: Final = frozenset(
    {Note.PLACEHOLDER, Note.REFERENCE, Note.SECONDS, Note.DECIMAL_SIZE, Note.UNQUOTED, Note.BLANKS}
    | {Note.NULL, Note.NULL_TEXT, Note.KEY}
)
"""These say only that Spring would read a content differently."""
