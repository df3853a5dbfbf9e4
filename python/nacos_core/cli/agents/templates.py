"""A Jinja template over services, as the source of a file."""

from functools import partial
from pathlib import Path
from urllib.parse import unquote

import anyio
import jinja2

from nacos_core import NotFound
from nacos_core.cli.agents.backends import Backend, has_address, to_backend
from nacos_core.cli.agents.sources import Content, Watches
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.domain.naming.file_states import FileInput
from nacos_core.errors import ConfigRefused, NacosCoreError, SettingsError


class TemplateSource:
    """A local template. No text of the server is ever read as one."""

    def __init__(self, out: Printer, file: Path, group: str) -> None:
        self._out, self._file, self._group = out, file, group
        self.inputs: set[FileInput] = set()
        self.has_all_inputs = False
        self._last: dict[FileInput, list[Backend]] = {}
        self._warnings: set[str] = set()
        jinja = jinja2.Environment(
            undefined=jinja2.StrictUndefined,
            keep_trailing_newline=True,
            loader=jinja2.FileSystemLoader(file.parent, encoding="utf-8-sig"),
            cache_size=0,  # an imported template would keep the instances of its first use
        )
        jinja.filters["decoded"] = lambda text: unquote(str(text))
        try:
            self._template = jinja.from_string(decode_text(read_bytes(file), str(file)))
        except jinja2.TemplateSyntaxError as error:
            raise SettingsError(f"{file}, line {error.lineno}: {error.message}") from None

    async def build(self, watches: Watches) -> Content:
        """Return the present content."""
        addresses: set[tuple[FileInput, str]] = set()
        missing: list[NotFound] = []

        def service(name: str, group: str = "", *, allow_empty: bool = False) -> list[Backend]:
            key = FileInput("naming", str(group or self._group), str(name))
            try:
                found = anyio.from_thread.run(self._list, watches, key, allow_empty)
            except NotFound as error:  # go on, because drains must know the further services
                missing.append(error)
                return []
            addresses.update((key, f"{each.ip}:{each.port}") for each in found)
            return found

        earlier, self._warnings = self._warnings, set()
        self._template.environment.globals["service"] = service  # so that imported macros have it
        try:
            # In a thread, because many filters fail in the asynchronous mode of Jinja.
            text = await anyio.to_thread.run_sync(self._template.render)
        except NacosCoreError:
            raise
        except Exception as error:  # a template may raise anything
            failure = ConfigRefused(f"{self._file} has failed: {type(error).__name__}: {error}")
            raise missing[0] if missing else failure from None
        finally:
            for each in sorted(self._warnings - earlier):
                self._out.note(each)
        self.has_all_inputs = True
        if missing:
            raise missing[0]
        return Content(text, addresses=frozenset(addresses))

    async def _list(self, watches: Watches, key: FileInput, allow_empty: bool) -> list[Backend]:
        _, group, name = key
        self.inputs.add(key)
        service = await watches.read(key, partial(watches.client.naming.subscribe, name, group=group))
        serving = [each for each in service.hosts if each.healthy and each.enabled and each.weight > 0]
        self._warnings.update(
            f"{name}: {it.ip[:100]!r} port {it.port} is no address" for it in serving if not has_address(it)
        )
        found = sorted(map(to_backend, filter(has_address, serving)), key=lambda each: each[:5])
        if found:
            self._last[key] = found
        if found or allow_empty:
            return found
        if key not in self._last:
            raise NotFound(
                f"no instance of {name} in group {group} of {watches.client.namespace} serves: see allow_empty"
            )
        self._warnings.add(f"no instance of {name} serves, so its last ones stay in the file")
        return self._last[key]
