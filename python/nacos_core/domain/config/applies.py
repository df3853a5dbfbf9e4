"""An apply: several changes of configurations and values that are made as one."""

from typing import Final

CHANGES_COUNT_MAX: Final = 2000
"""Publications and removals of one set. A member does nothing else meanwhile, and must not miss its heartbeats."""

VALUE_GROUP: Final = ""
"""Takes the place of the group in the key of a named value. No configuration has this group."""
