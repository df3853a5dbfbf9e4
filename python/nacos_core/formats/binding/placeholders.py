"""Resolves ``${NAME:default}`` from the environment and the documents. Nothing else is read."""

import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final

from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import Property, Scalar, Unbindable, relax, split_name

DEPTH_MAX: Final = 50
CHARACTERS_MAX: Final = 16 * 1024 * 1024
"""Of all resolved texts together. A few lines that refer to each other can double a text again and again."""

_CANONICAL: Final = re.compile(r"(?:[a-z0-9][a-z0-9-]*+|\[[^\]]*+\])(?>\.[a-z0-9][a-z0-9-]*+|\[[^\]]*+\])*+")
"""Only such a name also finds the other spellings of a property."""
_BRACE: Final = re.compile(r"[{}]")
_SEPARATOR: Final = re.compile(r"(?<!\\):|(?<!\\)\$\{")


class Placeholders:
    """The values of placeholders. The environment overrides the documents, and later ones override earlier ones."""

    def __init__(self, documents: Sequence[Sequence[Property]], environment: Mapping[str, str], budget: Budget) -> None:
        self._documents, self._environment, self._budget = documents, environment, budget
        self._resolved: dict[str, tuple[str | None, bool]] = {}
        self._open: set[str] = set()
        self._characters_count = 0
        self._is_complete = True

    def resolve(self, text: str) -> tuple[str, bool]:
        """Return a text with its placeholders replaced, and whether all have a value. The others stay, as in Spring.

        Raises:
            Unbindable: they refer to each other in a circle, or exceed a limit.
        """
        self._is_complete = True
        self._open.clear()
        return self._expand(text, 0), self._is_complete

    def _expand(self, text: str, depth: int) -> str:
        if "${" not in text:
            return self._count(text)
        if depth > DEPTH_MAX:
            raise Unbindable(f"its placeholders are nested in more than {DEPTH_MAX} levels")
        self._pay_for_scan(text)
        ends, parts, position = _pair_braces(text), [], 0
        while (start := text.find("${", position)) >= 0:
            end = ends.get(start + 1)
            if end is None:
                parts.append(text[position : start + 2])
                position = start + 2
            elif text[start - 1 : start] == "\\":
                parts.append(text[position : start - 1] + "${")
                position = start + 2
            else:
                parts += text[position:start], self._count(self._replace(text[start + 2 : end], depth + 1))
                position = end + 1
        return "".join([*parts, text[position:]])

    def _pay_for_scan(self, text: str) -> None:
        self._budget.spend(5 + len(text) / 20 + text.count("{") + text.count("}"))

    def _count(self, text: str) -> str:
        self._characters_count += len(text)
        if self._characters_count > CHARACTERS_MAX:
            raise Unbindable(f"its placeholders expand to more than {CHARACTERS_MAX:,} characters")
        return text

    def _replace(self, body: str, depth: int) -> str:
        self._pay_for_scan(body)
        written, default = _split_default(self._count(body))
        if default is not None and "${" not in body and (value := self._look_up(body, depth)) is not None:
            return value  # a name with a colon, such as gsm://one
        name = self._expand(written, depth).replace("\\:", ":")
        if (value := self._look_up(name, depth)) is not None:
            return value
        if default is not None:
            return self._expand(default, depth)
        self._is_complete = False
        return f"${{{name}}}"

    def _look_up(self, name: str, depth: int) -> str | None:
        if name not in self._resolved:
            if name in self._open:
                raise Unbindable("its placeholders refer to each other in a circle")
            was_complete, self._is_complete = self._is_complete, True
            self._open.add(name)
            text = self._find(name)
            value = None if text is None else self._expand(text, depth)
            self._open.remove(name)
            self._resolved[name] = value, self._is_complete
            self._is_complete = was_complete
        value, is_complete = self._resolved[name]
        self._is_complete &= is_complete
        return value

    def _find(self, name: str) -> str | None:
        self._budget.spend(25 + len(name) / 4 + 5 * (name.count(".") + name.count("[")))
        is_canonical = _CANONICAL.fullmatch(name) is not None
        for variable in _list_variables(name, is_canonical):
            if variable in self._environment:
                return self._environment[variable]
        exact, relaxed = self._indexes
        found = [exact.get(name), relaxed.get(_relax_all(name)) if is_canonical else None]
        best = max((each for each in found if each is not None), key=lambda each: each[0], default=None)
        return None if best is None else best[1].spring_text

    @cached_property
    def _indexes(self) -> tuple[dict[str, tuple[int, Scalar]], dict[str, tuple[int, Scalar]]]:
        """The values with the numbers of their documents: by their names as written, and by their relaxed names."""
        exact: dict[str, tuple[int, Scalar]] = {}
        relaxed: dict[str, tuple[int, Scalar]] = {}
        for number, document in enumerate(self._documents):
            self._budget.spend(sum(5 + 4 * len(each.steps) for each in document))
            values = {each.name: (number, each.value) for each in document if each.value.plain != {}}
            exact |= values
            relaxed |= {_relax_all(name): value for name, value in reversed(values.items())}
        return exact, relaxed


def has_placeholder(value: Scalar) -> bool:
    """Return whether Spring would look for a placeholder in a value."""
    return isinstance(value.spring, str) and 0 <= value.spring.find("${") < value.spring.rfind("}")


def _relax_all(name: str) -> str:
    return "\0".join(each.name if each.is_bracketed else relax(each.name) for each in split_name(name))


def _list_variables(name: str, is_canonical: bool) -> list[str]:
    names = [name, name.replace(".", "_"), name.replace("-", "_"), name.replace(".", "_").replace("-", "_")]
    names += [each.upper() for each in names]
    if is_canonical:
        joined = "_".join(each.name for each in split_name(name)).upper()
        names = [joined.replace("-", ""), joined.replace("-", "_"), *names]
    return [each for each in names if each.isprintable()]  # the environment cannot encode all others


def _pair_braces(text: str) -> dict[int, int]:
    """Return the position of each closing brace, by that of its opening one."""
    ends, opened = {}, []
    for found in _BRACE.finditer(text):
        if found[0] == "{":
            opened.append(found.start())
        elif opened:
            ends[opened.pop()] = found.start()
    return ends


def _split_default(body: str) -> tuple[str, str | None]:
    """Split at the first colon that is not within another placeholder."""
    ends, position = _pair_braces(body), 0
    while found := _SEPARATOR.search(body, position):
        if found[0] == ":":
            return body[: found.start()], body[found.end() :]
        position = ends.get(found.end() - 1, found.end())
    return body, None
