"""Builds one value of typed settings from the versions of their configurations."""

import logging
import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple, get_args

from nacos_core.client import reasons
from nacos_core.client.binding import edits
from nacos_core.client.binding.classes import Shapes
from nacos_core.client.binding.failures import Withheld
from nacos_core.client.binding.validation import make_validator, remove_options
from nacos_core.client.errors import InvalidSettings
from nacos_core.client.model import Built, Config, Format, Layers, Refusal
from nacos_core.errors import SettingsError
from nacos_core.formats.binding import documents
from nacos_core.formats.binding.binder import Binder, Entry, Remark
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import Property, Unbindable, show_steps
from nacos_core.formats.binding.notes import ABOUT_SPRING, Note
from nacos_core.formats.binding.placeholders import Placeholders
from nacos_core.formats.binding.profiles import Profiles, has_import, is_directive
from nacos_core.formats.binding.shapes import Record
from nacos_core.formats.binding.variables import VariableNames
from nacos_core.formats.content_types import DEFAULT_TYPE, ENV_TYPE, format_of, is_env_name

FORMATS: Final[tuple[str, ...]] = get_args(Format)
_NAMED_COUNT_MAX: Final = 100
"""Names in one warning."""
_TOO_LARGE: Final = "it is too large for typed settings"
_HINTS: Final = {
    Note.PLACEHOLDER: "; {} has a placeholder, which needs spring=True",
    Note.REFERENCE: "; {} has a reference to a value, but its configuration is no template",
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


class _Binding(NamedTuple):
    """The input for the class of the settings, and how it came about."""

    document: object
    remarks: list[Remark]
    warnings: list[_Warning]
    read: dict[str, list[Property]]
    """By the names of the layers, like ``unread``."""
    unread: dict[str, list[Property]]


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
        if format is not None and format not in FORMATS:
            raise SettingsError(f"format must be one of {', '.join(FORMATS)}, got {format!r}")
        if isinstance(profiles, str):
            profiles = [each.strip() for each in profiles.split(",") if each.strip()]
        is_list = isinstance(profiles, Collection) and all(isinstance(each, str) for each in profiles)
        if profiles is not None and not is_list:
            raise SettingsError(f"profiles must be a name, or a list of names, got {profiles!r}")
        declared = getattr(schema, "_settings_class", schema)  # of the source for pydantic-settings
        try:
            self._shapes = Shapes(declared)
        except (TypeError, NameError) as error:
            raise SettingsError(f"cannot use {schema!r} for settings: {error}") from None
        self._validate = make_validator(schema)
        self._variable_names = VariableNames(declared, self._shapes.root, section, os.environ)
        self._schema, self._section, self._format = schema, section, format
        self._spring, self._profiles = spring, profiles
        self._warned: set[_Warning] = set()
        """The warnings of the last valid versions. A reload does not repeat them."""

    @property
    def cache_name(self) -> str:
        """Programs that share a folder may judge the same configurations differently."""
        return f"{getattr(self._schema, '__qualname__', '')} {self._section}"

    def build(self, layers: Layers, good: Layers = ()) -> Built[Value] | Refusal:
        """Return the settings, or why there are none. This may take long, and may run in any thread.

        Args:
            good: the versions that are in use, if there are any.
        """
        new = self._bind(layers)
        if isinstance(new, Refusal):
            return new
        is_compared = good and good != layers and (len(layers) > 1 or any(new.unread.values()))
        if is_compared and not isinstance(old := self._bind(good), Refusal):
            if refusal := self._refuse_misspelling(old, new):
                return refusal
            new.warnings.extend(self._list_hidden(old, new))
        value = self._create(new.document, ", ".join(self.names), new.remarks)
        return value if isinstance(value, Refusal) else Built(value, self._warn(new.warnings))

    def _refuse_misspelling(self, old: _Binding, new: _Binding) -> Refusal | None:
        for layer, place in enumerate(self.names):
            if found := edits.find_misspelled(old.read[place], old.unread[place], new.read[place], new.unread[place]):
                lost, appeared = (show_steps(each.steps) for each in found)
                problem = f"{lost} has lost its value, and the new {appeared} may be a misspelling of it"
                steps = [each.name for each in found[0].steps]
                reason = reasons.explain_loss(steps, {*self._shapes.declared_names, *self._section.split(".")})
                return _refuse(place, problem, reason, layer)
        return None

    def _list_hidden(self, old: _Binding, new: _Binding) -> list[_Warning]:
        return [
            _Warning(Note.HIDDEN, place, show_steps(each.steps), later)
            for layer, place in enumerate(self.names)
            for later in self.names[layer + 1 :]
            for each in edits.find_hidden(old.read[place], new.read[place], new.read[later])
        ]

    def _bind(self, layers: Layers) -> _Binding | Refusal:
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
        except Unbindable as error:
            return _refuse(place, error, _TOO_LARGE if budget.is_exceeded else reason)
        except Exception as error:  # such as that of an enum with its own lookup; it must not end the reloading
            return _refuse_for_class(place, error)
        has_sign = self._profiles is not None or any(
            it.steps[0].name == "spring" for each in sources for it in each.properties
        )
        for note, number, *names in binder.remarks:
            source = chosen[number]
            if note not in ABOUT_SPRING or self._concerns_spring(note, source.format, has_sign=has_sign):
                warnings.append(_Warning(note, source.place, *names))
        if self._shapes.has_settings_class:
            warnings += [_Warning(Note.OPTION, place, each) for each in sorted(remove_options(document))]
        taken = {id(each) for entry in entries for each in entry.source.as_json or (entry.source,)}
        taken -= {id(each) for entry in binder.unread for each in entry.source.as_json or (entry.source,)}
        binding = _Binding(document, binder.remarks, warnings, defaultdict(list), defaultdict(list))
        for source in chosen:
            for each in (part for whole in source.properties for part in whole.as_json or (whole,)):
                (binding.read if id(each) in taken else binding.unread)[source.place].append(each)
        return binding

    def _concerns_spring(self, note: Note, format: str, *, has_sign: bool) -> bool:
        """Return whether a Spring application may read a content too, so that a difference matters."""
        if self._spring or format == "properties":
            return True
        return format in ("yaml", "json") and (has_sign or note in (Note.PLACEHOLDER, Note.REFERENCE))

    def _parse(self, layer: int, config: Config | None, budget: Budget) -> list[_Source] | Refusal:
        place = self.names[layer]
        if config is None:
            reason = "the application needs this configuration"
            return [] if place in self.optional else _refuse(place, "it was removed", reason, layer)
        try:
            format = self._format or choose_format(config.data_id, config.type)
        except Unbindable as error:
            return _refuse(place, error, "its format is unknown", layer)
        try:
            found = documents.parse(config.text, format, budget, self._variable_names)
        except Unbindable as error:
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

    def _warn(self, warnings: list[_Warning]) -> dict[str, str]:
        """Log the warnings that are new. Return all of them, by their configurations."""
        for note, names in _group(each for each in warnings if each not in self._warned):
            _logger.warning(note.value, *names)
        self._warned = set(warnings)
        lines = defaultdict(list)
        for note, names in _group(sorted(warnings, key=lambda each: not each.suggestion)):  # the server cuts the end
            lines[names[1]].append(note.value % names)
        return {place: "; ".join(each) for place, each in lines.items()}


def choose_format(data_id: str, type: str) -> str:
    """Return the format by the extension of the name, or else by the type of the configuration."""
    format = format_of(data_id, type, name_decides_for=FORMATS)
    if format in FORMATS:
        return format
    if format == DEFAULT_TYPE and is_env_name(data_id):
        return ENV_TYPE
    raise Unbindable(f"its format is unknown: give it an extension or a type, or pass format= ({'|'.join(FORMATS)})")


def _group(warnings: Iterable[_Warning]) -> Iterator[tuple[Note, tuple[str, ...]]]:
    """Yield a note with its arguments for each kind of warning and each configuration."""
    groups = defaultdict(list)
    for each in dict.fromkeys(warnings):
        groups[each.note, each.place, each.suggestion].append(each.name)
    for (note, place, suggestion), names in groups.items():
        listed = ", ".join(names[:_NAMED_COUNT_MAX])
        if len(names) > _NAMED_COUNT_MAX:
            listed += f" and {len(names) - _NAMED_COUNT_MAX} more"
        yield note, (listed, place, *filter(None, [suggestion]))


def _refuse(place: str, problem: object, reason: str, layer: int | None = None) -> Refusal:
    return Refusal(InvalidSettings(f"invalid settings in {place}: {problem}"), reason, layer)


def _refuse_for_class(place: str, error: Exception) -> Refusal:
    reason = reasons.explain_failure("the class of the settings", error)
    refusal = _refuse(place, f"its class raises {type(error).__name__}", reason)
    refusal.error.__cause__ = Withheld(error)
    return refusal
