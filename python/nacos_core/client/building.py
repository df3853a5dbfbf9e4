"""Builds one value of typed settings from the versions of their configurations."""

import logging
from collections.abc import Callable, Collection, Sequence
from functools import partial, reduce
from typing import Generic, NamedTuple, TypeVar

from nacos_core.client import documents, reasons
from nacos_core.client.errors import InvalidSettings
from nacos_core.client.model import Config
from nacos_core.common.spelling import most_similar
from nacos_core.errors import SettingsError

Value = TypeVar("Value")
Layers = tuple[Config | None, ...]

_logger = logging.getLogger("nacos_core.client.live")  # applications know that name


class Refusal(NamedTuple):
    """Why versions are not valid."""

    error: InvalidSettings
    """For the program and its log."""
    reason: str
    """For the server."""
    layer: int | None = None
    """The configuration that is invalid by itself."""


class Builder(Generic[Value]):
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
        self._validate = documents.make_validator(schema)
        self._schema, self._section, self._format = schema, section, format
        self._spring, self._profiles = spring, profiles

    @property
    def cache_name(self) -> str:
        """Programs that share a folder may judge the same configurations differently."""
        return f"{getattr(self._schema, '__qualname__', '')} {self._section}"

    def build(self, layers: Layers) -> Value | Refusal:
        """Return the settings, or why there are none. This may take long, and may run in any thread."""
        parsed, place = [], ""
        layer: int | None = None
        reason: str | Callable[[InvalidSettings], str] = ""
        """Of a failure in the present stage."""
        try:
            for layer, config in enumerate(layers):
                place = self.names[layer]
                if config is not None:
                    reason = "its format is unknown"
                    format = self._format or documents.choose_format(config.data_id, config.type)
                    reason = partial(reasons.explain_syntax, format=format)
                    parsed.append(documents.parse(config.text, format))
                    if format == "properties":
                        documents.split_lists(parsed[-1], self._section, self._schema)
                elif place not in self.optional:
                    reason = "the application needs this configuration"
                    raise InvalidSettings("it was removed")
            place, layer = ", ".join(self.names), None
            reason = f"there is no section {self._section}"
            document = documents.select(reduce(documents.merge, parsed), self._section) if parsed else {}
            reason = partial(reasons.explain_mismatch, schema=self._schema)
            value = self._validate(document)
        except InvalidSettings as error:
            failure = InvalidSettings(f"invalid settings in {place}: {error}")
            return Refusal(failure, reason if isinstance(reason, str) else reason(error), layer)
        except Exception as error:  # of the class's own checks
            failure = InvalidSettings(f"invalid settings in {place}: its class raises {type(error).__name__}")
            failure.__cause__ = error
            return Refusal(failure, reasons.explain_failure("the class of the settings", error), layer)
        known = documents.list_names(self._schema)
        for name in sorted(map(str, document.keys() - known)):
            if similar := most_similar(name, {*known} - document.keys(), 0.8):
                _logger.warning("ignoring %r in %s; did you mean %s?", name, place, similar)
        return value
