"""Configurations as a source for pydantic-settings."""

import inspect
import threading
from collections.abc import Callable, Collection, Sequence
from contextvars import ContextVar
from copy import deepcopy
from typing import Any, Final, NamedTuple

from pydantic.fields import FieldInfo
from pydantic_settings import BaseSettings, PydanticBaseSettingsSource

from nacos_core.client.binding.validation import explain_pydantic
from nacos_core.client.blocking import BlockingClient
from nacos_core.client.errors import InvalidSettings
from nacos_core.client.live import LiveSettings
from nacos_core.client.model import Format
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.errors import SettingsError

type Document = dict[str, Any]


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
        check: Callable[[Any], object] | None = None,
        on_change: Callable[[Any], object] | None = None,
        initial: bool = False,
        on_error: Callable[[InvalidSettings], object] | None = None,
    ) -> None:
        super().__init__(settings_cls)
        self._client = client
        names = data_ids if isinstance(data_ids, str) else tuple(data_ids)
        self._key = (settings_cls, names, group, section, spring, repr(profiles))
        self._load: Callable[[type], LiveSettings[_Checked]] = lambda schema: client.config.live(
            data_ids,
            schema,
            group=group,
            optional=optional,
            section=section,
            format=format,
            spring=spring,
            profiles=profiles,
            check=None if check is None else lambda checked: check(checked.settings),
            on_change=None if on_change is None else lambda checked: on_change(checked.settings),
            initial=initial,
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
        given = {**self.settings_sources_data.get("InitSettingsSource", {}), **_find_options(settings_cls)}

        def check(document: Document) -> _Checked:
            token = _on_trial.set((key, document))
            try:
                return _Checked(document, explain_pydantic(lambda: settings_cls(**given)))
            finally:
                _on_trial.reset(token)

        parts = {"_check_document": staticmethod(check), "_settings_class": settings_cls}
        new = _Loaded(self._client, self._load(type(settings_cls.__qualname__, (), parts)))
        with _lock:  # not while loading: the validators of one class may create another
            old, _loaded[key] = _loaded.get(key), new
        if old is not None:
            old.live.close()
        return new


def _find_options(settings_cls: type[BaseSettings]) -> dict[str, Any]:
    """Return the options of the running call of a class, such as ``_env_file``.

    pydantic-settings passes them to no source of ours, but a trial of the class needs them.
    """
    options: dict[str, Any] = {}
    instance, frame = None, inspect.currentframe()
    while frame is not None:
        if frame.f_code.co_name == "__init__":
            names, _, keywords, values = inspect.getargvalues(frame)
            owner = values.get(names[0]) if names else None
            if type(owner) is settings_cls and (instance is None or instance is owner):
                instance = owner  # the outermost constructor has the arguments of the caller
                arguments = {**{each: values.get(each) for each in names[1:]}, **values.get(keywords or "", {})}
                options = {name: value for name, value in arguments.items() if name.startswith("_")}
        frame = frame.f_back
    return options
