"""Configurations as a source for pydantic-settings."""

import threading
from collections.abc import Callable, Collection, Sequence
from contextvars import ContextVar
from copy import deepcopy
from typing import Any, Final, NamedTuple

from pydantic.fields import FieldInfo
from pydantic_settings import BaseSettings, PydanticBaseSettingsSource

from nacos_core.client.blocking import BlockingClient
from nacos_core.client.documents import Document, Format, explain_pydantic
from nacos_core.client.errors import InvalidSettings
from nacos_core.client.live import LiveSettings
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError


class _Checked(NamedTuple):
    """A document, and the settings that result from it together with the other sources."""

    document: Document
    settings: Any


class _Loaded(NamedTuple):
    client: BlockingClient
    live: LiveSettings[_Checked]


_on_trial: Final[ContextVar[tuple[tuple[object, ...], Document] | None]] = ContextVar("on_trial", default=None)
"""The source and its new document, while the class of the settings is tried with it."""
_loaded: Final[dict[tuple[object, ...], _Loaded]] = {}
"""pydantic creates the sources anew for each instance, but the configurations are watched once."""
_lock: Final = threading.Lock()


class ConfigSource(PydanticBaseSettingsSource):
    """A source for ``settings_customise_sources``. The arguments are those of ``client.config.live``.

    The first instance of the class loads the configurations. Later ones get the last valid values without a request.
    """

    def __init__(
        self,
        settings_cls: type[BaseSettings],
        client: BlockingClient,
        data_ids: str | Sequence[str],
        *,
        group: str = DEFAULT_GROUP,
        optional: bool | Collection[str] = False,
        section: str = "",
        format: Format | None = None,
        spring: bool = False,
        profiles: str | Sequence[str] | None = None,
        on_change: Callable[[Any], object] | None = None,
        on_error: Callable[[InvalidSettings], object] | None = None,
    ) -> None:
        super().__init__(settings_cls)
        self._client = client
        self._key = (settings_cls, data_ids if isinstance(data_ids, str) else tuple(data_ids), group, section)
        self._load: Callable[[type], LiveSettings[_Checked]] = lambda schema: client.config.live(
            data_ids,
            schema,
            group=group,
            optional=optional,
            section=section,
            format=format,
            spring=spring,
            profiles=profiles,
            on_change=None if on_change is None else lambda checked: on_change(checked.settings),
            on_error=on_error,
        )

    def __call__(self) -> dict[str, Any]:
        trial = _on_trial.get()
        if trial is not None and trial[0][0] is self.settings_cls:
            if trial[0] != self._key:
                raise InvalidSettings("a class takes one ConfigSource: give it a list of data ids")
            return deepcopy(trial[1])
        loaded = _loaded.get(self._key)
        if loaded is None or loaded.client is not self._client:
            loaded = self._load_once()
        return deepcopy(loaded.live.value.document)

    def get_field_value(self, field: FieldInfo, field_name: str) -> tuple[Any, str, bool]:
        """Return the value of one field, as the base class requires."""
        return self().get(field_name), field_name, False

    def _load_once(self) -> _Loaded:
        if not isinstance(self._client, BlockingClient):
            raise SettingsError("ConfigSource needs a client of nacos_core.connect")
        key, settings_cls = self._key, self.settings_cls
        given = dict(self.settings_sources_data.get("InitSettingsSource", {}))

        def check(document: Document) -> _Checked:
            token = _on_trial.set((key, document))
            try:
                return _Checked(document, explain_pydantic(lambda: settings_cls(**given)))
            finally:
                _on_trial.reset(token)

        parts = {"_check_document": staticmethod(check), "__pydantic_fields__": settings_cls.model_fields}
        new = _Loaded(self._client, self._load(type(settings_cls.__qualname__, (), parts)))
        with _lock:  # not while loading: the validators of one class may create another
            old, _loaded[key] = _loaded.get(key), new
        if old is not None:
            old.live.close()
        return new
