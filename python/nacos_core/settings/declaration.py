"""How a field of the settings declares its option, its variable and its help."""

from collections.abc import Callable
from dataclasses import field, fields
from typing import Any

import msgspec
from msgspec.structs import replace


class Option(msgspec.Struct, frozen=True):
    """One option of the command line, the environment and the file."""

    group: Group
    parse: Callable[[object], Any]
    metavar: str
    """Empty: the option takes no value."""
    meaning: str
    default: str
    """For people; empty: there is none."""
    more: str
    """Sentences that only the manual has."""
    is_list: bool
    """The option may be repeated on the command line and may be a list in the file."""
    is_common: bool
    """``--help`` shows it, not only ``--help-all``."""
    name: str = ""

    @property
    def flag(self) -> str:
        """Its name on the command line."""
        return "--" + self.name.replace("_", "-")

    @property
    def help(self) -> str:
        """Its text in ``--help``."""
        return f"{self.meaning} ({self.default})" if self.default else self.meaning


class Group(msgspec.Struct, frozen=True):
    """A heading of the help and the manual."""

    title: str
    page: str = ""
    """Page of the manual that explains its options."""

    def option[T](
        self,
        default: T,
        parse: Callable[[object], Any],
        metavar: str,
        meaning: str,
        *,
        shown: str = "",
        more: str = "",
        is_list: bool = False,
        is_common: bool = False,
    ) -> T:
        """Declare a field of the settings. ``shown`` replaces the default in the help."""
        shown = shown or (show(default) if metavar and default not in (None, ()) else "")
        declared = Option(
            group=self,
            parse=parse,
            metavar=metavar,
            meaning=meaning,
            default=shown,
            more=more,
            is_list=is_list,
            is_common=is_common,
        )
        return field(default=default, metadata={"option": declared})


def collect(settings: type[Any]) -> tuple[Option, ...]:
    """Return the options that the fields of a dataclass declare."""
    return tuple(replace(each.metadata["option"], name=each.name) for each in fields(settings) if each.metadata)


def show(value: object) -> str:
    """Return a value as it is written on the command line."""
    return ("off", "on")[value] if isinstance(value, bool) else str(getattr(value, "value", value))
