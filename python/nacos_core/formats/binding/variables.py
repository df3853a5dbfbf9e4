"""Turns the variables of an env file into names with steps, by the rules of python-dotenv and pydantic-settings."""

from collections import ChainMap
from collections.abc import Mapping
from typing import Any, Final

from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import STEPS_COUNT_MAX, Matching, relax
from nacos_core.formats.binding.shapes import Record, Shape

_DELIMITER: Final = "__"


def read_variables(text: str, environment: Mapping[str, str], budget: Budget) -> dict[str, str | None]:
    """Return the same as ``dotenv_values``, within a budget: each line can double the length of a value."""
    from dotenv.variables import parse_variables  # only for this format

    from nacos_core.formats.env_files import read_assignments

    found: dict[str, str | None] = {}
    known = ChainMap[str, str | None](found, dict(environment))
    for name, value in read_assignments(text, takes_bare_names=True):
        parts = []
        for atom in parse_variables(value or ""):
            parts.append(atom.resolve(known))
            budget.spend(2 + len(parts[-1]) / 50)
        found[name] = None if value is None else "".join(parts)
    return found


class VariableNames:
    """How a class names its fields in an env file. Only those of pydantic-settings have options."""

    def __init__(self, schema: object, root: Shape, section: str, environment: Mapping[str, str]) -> None:
        self.environment = environment
        """The values of the variables that a file uses, but does not set."""
        options: dict[str, Any] = getattr(schema, "model_config", {})
        self._is_record = isinstance(root, Record)
        self._is_nested = self._is_record or bool(section)
        fields = root.fields if isinstance(root, Record) and not section else []
        self._fields = {relax(name) for field in fields for name in field.names}
        self._fold = str if options.get("case_sensitive") else str.lower
        self._prefix = self._fold(options.get("env_prefix") or "")
        self._delimiter = self._fold(options.get("env_nested_delimiter") or _DELIMITER)
        self._splits_count_max = options.get("env_nested_max_split") or STEPS_COUNT_MAX
        self._aliases = {self._fold(each) for each in _list_aliases(schema)}
        self._keeps_others = options.get("extra") == "allow" and "case_sensitive" in options
        self._ignores_empty = bool(options.get("env_ignore_empty"))
        self.matching: Matching = "any spelling"
        if "case_sensitive" in options:  # a class of pydantic-settings
            self.matching = "exact" if options["case_sensitive"] else "any case"
        self.none_text: str | None = options.get("env_parse_none_str")

    def split(self, name: str, value: str | None) -> list[str]:
        """Return the steps of a name; none if the variable sets no field."""
        if not self._is_nested:
            return [name]
        if (value is None and self._is_record) or (not value and self._ignores_empty):
            return []
        folded = self._fold(name)
        if folded.startswith(self._prefix) and folded not in self._aliases:
            name = name[len(self._prefix) :]
        elif not self._aliases & {folded, folded.partition(self._delimiter)[0]}:
            return []
        if relax(name) in self._fields:
            return [name]
        first, *others = steps = self._fold(name).split(self._delimiter, self._splits_count_max)
        if self._keeps_others and self._fields and relax(first) not in self._fields:
            return [self._fold(name)]
        return [name[: len(first)], *others] if all(steps) else [name]


def _list_aliases(schema: object) -> list[str]:
    """Return the names to which pydantic-settings adds no prefix."""
    aliases = [each.validation_alias for each in getattr(schema, "model_fields", {}).values()]
    return [name for each in aliases for name in getattr(each, "choices", [each]) if isinstance(name, str)]
