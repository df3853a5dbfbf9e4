"""Finds the keys that Spring confuses with each other. Edits of keys and promotion share this rule."""

import re
from collections.abc import Iterable
from typing import Any

from nacos_core.formats.keys.names import relax, split_logger
from nacos_core.formats.keys.outline import Outline, Setting

_outside_brackets = re.compile(r"(\[[^\]]*+])|[^\[]++")


def fold(name: str) -> str:
    """Return the form in which Spring looks a name up: ``max-size`` is ``maxSize``, but not within brackets."""
    return _outside_brackets.sub(lambda found: found[1] or relax(found[0]), name) if "[" in name else relax(name)


def identify(name: str) -> str:
    """Return a text that is equal for two names of one setting. The name of a logger counts letter by letter."""
    section, logger = split_logger(name)
    if not logger:
        return fold(name)
    return f"{fold(section)}[{'root' if logger.lower() == 'root' else logger}]"


class Twins:
    """The other spellings of names among some settings of a content; by default, among all."""

    def __init__(self, outline: Outline[Any], settings: Iterable[Setting[Any]] | None = None) -> None:
        self._by_form: dict[tuple[str, str], list[Setting[Any]]] = {}
        if outline.has_relaxed_names:
            chosen = outline.settings.values() if settings is None else settings
            for each in chosen:
                for form in {fold(each.name), identify(each.name)}:
                    self._by_form.setdefault((form, each.scope), []).append(each)

    def find(self, name: str, scope: str) -> Setting[Any] | None:
        """Return a setting with another name that cannot have its own value beside this one.

        That may be another logger: without brackets, Spring gives ``shop.Cart`` and ``shop.cart`` one level.
        """
        found = (each for form in (identify(name), fold(name)) for each in self._by_form.get((form, scope), ()))
        return next((each for each in found if each.name != name), None)

    def find_same(self, name: str, scope: str) -> Setting[Any] | None:
        """Return the setting that this name means, if the content spells it in another way."""
        found = self.find(name, scope)
        return found if found is not None and identify(found.name) == identify(name) else None
