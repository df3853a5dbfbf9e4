"""Builds one value of typed settings from the versions of their configurations."""

import logging
import os
from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from nacos_core.client import documents, reasons
from nacos_core.client.binding.binder import Binder, Entry, Remark
from nacos_core.client.binding.budget import Budget
from nacos_core.client.binding.notes import ABOUT_SPRING, Note
from nacos_core.client.binding.placeholders import Placeholders
from nacos_core.client.binding.profiles import Profiles, has_import, is_directive
from nacos_core.client.binding.shapes import Record, Shapes
from nacos_core.client.binding.validation import make_validator, remove_options
from nacos_core.client.binding.variables import VariableNames
from nacos_core.client.errors import InvalidSettings
from nacos_core.client.model import Config, Layers, Refusal
from nacos_core.errors import SettingsError

_NAMED_COUNT_MAX: Final = 100
"""Names in one warning."""
_TOO_LARGE: Final = "it is too large for typed settings"
_OF_PYTHON: Final = ("toml", "env")
"""Formats that no Spring application shares, unless the program says so."""
_HINTS: Final = {
    Note.PLACEHOLDER: "; {} has a placeholder, which needs spring=True",
    Note.UNRESOLVED: "; a placeholder of {} has no value and no default",
    Note.MISSPELLED: "; {} may be a misspelling of {}",
}
"""Likely causes of a refusal."""

_logger = logging.getLogger("nacos_core.client.live")  # applications know that name


class _Source(NamedTuple):
    """A document of a configuration."""

    place: str
    number: int
    """From 1; 0 if the content has no other document."""
    format: str
    properties: documents.Document


class _Warning(NamedTuple):
    note: Note
    place: str
    name: str
    suggestion: str = ""


class Builder[Value]:
    """The arguments of ``ConfigClient.live`` that decide what contents mean."""

    def __init__(
        self,
        data_ids: str | Sequence[str],
        schema: type[Value],
        *,
        optional: bool | Collection[str] = False,
        section: str = "",
        format: str | None = None,
        spring: bool = False,
        profiles: str | Sequence[str] | None = None,
    ) -> None:
        self.names = [data_ids] if isinstance(data_ids, str) else list(data_ids)
        if not self.names or not all(isinstance(each, str) and each for each in self.names):
            raise SettingsError(f"settings need a data id, or a list of them, got {data_ids!r}")
        if isinstance(optional, bool):
            optional = self.names if optional else ()
        self.optional = {optional} if isinstance(optional, str) else set(optional)
        if unknown := self.optional.difference(self.names):
            raise SettingsError(f"optional names {min(unknown)!r}, which is not among the data ids")
        if format is not None and format not in documents.FORMATS:
            raise SettingsError(f"format must be one of {', '.join(documents.FORMATS)}, got {format!r}")
        if isinstance(profiles, str):
            profiles = [each.strip() for each in profiles.split(",") if each.strip()]
        is_list = isinstance(profiles, Collection) and all(isinstance(each, str) for each in profiles)
        if profiles is not None and not is_list:
            raise SettingsError(f"profiles must be a name, or a list of names, got {profiles!r}")
        self._validate = make_validator(schema)
        declared = getattr(schema, "_settings_class", schema)  # of the source for pydantic-settings
        self._shapes = Shapes(declared)
        self._variable_names = VariableNames(declared, self._shapes.root, section)
        self._schema, self._section, self._format = schema, section, format
        self._spring, self._profiles = spring, profiles
        self._warned: set[_Warning] = set()
        """The warnings of the last valid versions. A reload does not repeat them."""

    @property
    def cache_name(self) -> str:
        """Programs that share a folder may judge the same configurations differently."""
        return f"{getattr(self._schema, '__qualname__', '')} {self._section}"

    def build(self, layers: Layers) -> Value | Refusal:
        """Return the settings, or why there are none. This may take long, and may run in any thread."""
        sources: list[_Source] = []
        budgets = [Budget() for _ in layers]
        for layer, config in enumerate(layers):
            found = self._parse(layer, config, budgets[layer])
            if isinstance(found, Refusal):
                return found
            sources += found
        place, warnings = ", ".join(self.names), list[_Warning]()
        budget = max(budgets, key=lambda each: each.spent)  # the later stages work on all layers at once
        reason = "its profiles are invalid"
        """Of a failure in the present stage."""
        try:
            chosen = self._choose(sources, warnings, budget)
            placeholders = Placeholders([each.properties for each in chosen], os.environ, budget)
            binder = Binder(placeholders, self._spring, budget)
            entries = self._list_entries(chosen, binder)
            if self._section and not entries and any(layers) and not self._list_entries(sources, binder):
                return _refuse(place, f"there is no section {self._section}", f"there is no section {self._section}")
            reason = "a list or a placeholder is invalid"
            document = binder.bind_root(entries, self._shapes.root)
        except InvalidSettings as error:
            return _refuse(place, error, _TOO_LARGE if budget.is_exceeded else reason)
        except Exception as error:  # such as that of an enum with its own lookup; it must not end the reloading
            return _refuse_for_class(place, error)
        for note, number, *names in binder.remarks:
            if self._spring or note not in ABOUT_SPRING or chosen[number].format not in _OF_PYTHON:
                warnings.append(_Warning(note, chosen[number].place, *names))
        if self._shapes.has_settings_class:
            warnings += [_Warning(Note.OPTION, place, each) for each in sorted(remove_options(document))]
        value = self._create(document, place, binder.remarks)
        if not isinstance(value, Refusal):
            self._warn(warnings)
        return value

    def _parse(self, layer: int, config: Config | None, budget: Budget) -> list[_Source] | Refusal:
        place = self.names[layer]
        if config is None:
            reason = "the application needs this configuration"
            return [] if place in self.optional else _refuse(place, "it was removed", reason, layer)
        try:
            format = self._format or documents.choose_format(config.data_id, config.type)
        except InvalidSettings as error:
            return _refuse(place, error, "its format is unknown", layer)
        try:
            found = documents.parse(config.text, format, budget, self._variable_names)
        except InvalidSettings as error:
            return _refuse(
                place, error, _TOO_LARGE if budget.is_exceeded else reasons.explain_syntax(error, format), layer
            )
        return [_Source(place, number if len(found) > 1 else 0, format, each) for number, each in enumerate(found, 1)]

    def _choose(self, sources: list[_Source], warnings: list[_Warning], budget: Budget) -> list[_Source]:
        """Return the documents that apply."""
        profiles = Profiles([each.properties for each in sources], self._profiles, os.environ, budget)
        chosen = []
        for source, applies in zip(sources, profiles.choose(), strict=True):
            name = f"document {source.number or 1}"
            if not applies and not source.number and not self._spring and self._profiles is None:
                warnings.append(_Warning(Note.CONDITION, source.place, name))
            elif not applies:
                if profiles.is_default:
                    warnings.append(_Warning(Note.NO_PROFILE, source.place, name))
                continue
            chosen.append(source)
            if has_import(source.properties):
                warnings.append(_Warning(Note.IMPORT, source.place, "spring.config.import"))
        return chosen

    def _list_entries(self, sources: list[_Source], binder: Binder) -> list[Entry]:
        """Return the properties that are meant for the class."""
        entries = [Entry(each, number) for number, source in enumerate(sources) for each in source.properties]
        if self._section:
            return binder.select(entries, self._section)
        root = self._shapes.root
        takes_all = not isinstance(root, Record) or root.others == "kept"
        if takes_all or any(each.lower().startswith("spring") for each in self._shapes.declared_names):
            return entries
        return [each for each in entries if not is_directive(each.source)]

    def _create(self, document: object, place: str, remarks: list[Remark]) -> Value | Refusal:
        try:
            return self._validate(document)
        except InvalidSettings as error:
            reason = reasons.explain_mismatch(error, self._schema, self._shapes.declared_names)
            hints = (_HINTS[each.note].format(each.name, each.suggestion) for each in remarks if each.note in _HINTS)
            return _refuse(place, f"{error}{next(hints, '')}", reason)
        except Exception as error:  # of the class's own checks
            return _refuse_for_class(place, error)

    def _warn(self, warnings: list[_Warning]) -> None:
        """Log one line for each kind of warning and each configuration."""
        groups = defaultdict(list)
        for each in dict.fromkeys(warnings):
            if each not in self._warned:
                groups[each.note, each.place, each.suggestion].append(each.name)
        self._warned = set(warnings)
        for (note, place, suggestion), names in groups.items():
            listed = ", ".join(names[:_NAMED_COUNT_MAX])
            if len(names) > _NAMED_COUNT_MAX:
                listed += f" and {len(names) - _NAMED_COUNT_MAX} more"
            _logger.warning(note.value, listed, place, *filter(None, [suggestion]))


def _refuse(place: str, problem: object, reason: str, layer: int | None = None) -> Refusal:
    return Refusal(InvalidSettings(f"invalid settings in {place}: {problem}"), reason, layer)


def _refuse_for_class(place: str, error: Exception) -> Refusal:
    reason = reasons.explain_failure("the class of the settings", error)
    refusal = _refuse(place, f"its class raises {type(error).__name__}", reason)
    refusal.error.__cause__ = error
    return refusal
