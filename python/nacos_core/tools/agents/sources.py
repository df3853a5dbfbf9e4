"""The two sources of a file. Whoever registers an instance writes its fields, so a template gets only safe ones."""

import ipaddress
import re
from collections.abc import AsyncIterator, Callable, Hashable
from contextlib import AbstractAsyncContextManager, suppress
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple, Protocol, TypeVar
from urllib.parse import quote

import jinja2

from nacos_core import Client, Config, Instance, NotFound
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.errors import ConfigRefused, NacosCoreError, SettingsError
from nacos_core.tools.naming.addresses import format_address
from nacos_core.tools.shared.printer import Printer

State = TypeVar("State")

_HOST: Final = re.compile(r"\w[\w.-]{0,252}", re.ASCII)
_escape: Final = partial(quote, safe="/:@+")


class Watches(Protocol):
    """The states that a file depends on."""

    client: Client

    async def read(
        self, name: Hashable, watch: Callable[[], AbstractAsyncContextManager[AsyncIterator[State]]]
    ) -> State:
        """Return the latest state, and build the file again after each later one."""


class Content(NamedTuple):
    """A version of the file."""

    text: str
    config: Config | None = None
    """The server gets a report on it."""


class ConfigSource(NamedTuple):
    """A configuration as its clients get it."""

    data_id: str
    group: str

    async def build(self, watches: Watches) -> Content:
        """Return the present content."""
        found = await watches.read(self, partial(watches.client.config.watch, self.data_id, group=self.group))
        config = require_plain(watches.client, found, self.data_id, self.group)
        return Content(config.text, config)


def require_plain(client: Client, config: Config | None, data_id: str, group: str) -> Config:
    """Return a configuration that a program without a client can use."""
    if config is None:
        raise NotFound(f"{client.namespace} has no {data_id} of group {group}")
    if config.encrypted_data_key:
        raise ConfigRefused(f"only a client with its key can decrypt {data_id}")
    return config


class Backend(NamedTuple):
    """An instance in a template."""

    ip: str
    port: int
    address: str
    weight: float
    cluster: str
    metadata: dict[str, str]


class TemplateSource:
    """A local template. No text of the server is ever read as one."""

    def __init__(self, out: Printer, file: Path, group: str) -> None:
        self._out, self._file, self._group = out, file, group
        self._last: dict[tuple[str, str], list[Backend]] = {}
        self._warnings: set[str] = set()
        jinja = jinja2.Environment(undefined=jinja2.StrictUndefined, keep_trailing_newline=True, enable_async=True)
        try:
            self._template = jinja.from_string(decode_text(read_bytes(file), str(file)))
        except jinja2.TemplateSyntaxError as error:
            raise SettingsError(f"{file}, line {error.lineno}: {error.message}") from None

    async def build(self, watches: Watches) -> Content:
        """Return the present content."""
        earlier, self._warnings = self._warnings, set()
        try:
            text = await self._template.render_async(service=partial(self._list, watches))
        except NacosCoreError:
            raise
        except Exception as error:  # a template may raise anything
            raise ConfigRefused(f"{self._file} has failed: {error}") from None
        finally:
            for each in sorted(self._warnings - earlier):
                self._out.note(each)
        return Content(text)

    async def _list(self, watches: Watches, name: str, group: str = "", *, allow_empty: bool = False) -> list[Backend]:
        key = group or self._group, name
        service = await watches.read(key, partial(watches.client.naming.subscribe, name, group=key[0]))
        serving = [each for each in service.hosts if each.healthy and each.enabled and each.weight > 0]
        self._warnings.update(
            f"{name}: {it.ip[:100]!r} port {it.port} is no address" for it in serving if not _has_address(it)
        )
        found = sorted(map(_to_backend, filter(_has_address, serving)), key=lambda each: each[:5])
        if found:
            self._last[key] = found
        if found or allow_empty:
            return found
        if key not in self._last:
            raise NotFound(f"no instance of {name} in group {key[0]} of {watches.client.namespace} serves")
        self._warnings.add(f"no instance of {name} serves, so its last ones stay in the file")
        return self._last[key]


def _has_address(instance: Instance) -> bool:
    with suppress(ValueError):
        return instance.port > 0 and bool(
            _HOST.fullmatch(instance.ip) or not ipaddress.IPv6Address(instance.ip.strip("[]")).scope_id
        )
    return False


def _to_backend(it: Instance) -> Backend:
    ip, weight = it.ip.strip("[]"), int(it.weight) if it.weight % 1 == 0 else it.weight
    metadata = {_escape(name): _escape(text or "") for name, text in sorted(it.metadata.items())}
    return Backend(ip, it.port, format_address(ip, it.port), weight, _escape(it.cluster), metadata)
