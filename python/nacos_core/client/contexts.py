"""Contexts: the saved servers of a person, each in a file that only its owner reads (reference/commands.md)."""

import os
import re
from pathlib import Path
from typing import Final

import msgspec

from nacos_core.client.servers import parse_servers
from nacos_core.common.names import namespace_of
from nacos_core.common.suggestions import guess_of
from nacos_core.common.wording import Parameter, action
from nacos_core.errors import SettingsError
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.system.platforms import PLATFORM

VARIABLE: Final = "NACOS_CORE_CONTEXT"
_NAME: Final = re.compile(r"\w[\w.-]{0,79}")


class Context(msgspec.Struct, frozen=True, rename="camel"):
    """A cluster, with all that a command needs to reach it. It never has a password."""

    name: str
    server: str
    namespace: str | None = None
    ca_file: str | None = None
    cert_file: str | None = None
    key_file: str | None = None
    username: str = ""
    token: str = ""
    expires_ms: int = 0
    """The end of the session; 0 for an access token, whose end only the server knows."""

    def __repr__(self) -> str:
        return f"<context {self.name}>"

    def owns(self, servers: str) -> bool:
        """Return whether all these servers are its own, with the same scheme, port and path."""
        return set(parse_servers(servers)) <= set(parse_servers(self.server))


def explain_conflict(context: Context, source: str, servers: str) -> str:
    """Return the refusal for a context whose servers are not those of an option or a variable."""
    others = ",".join(each.url for each in parse_servers(servers))  # without a login in the address
    return f"the context {context.name} is for {context.server}, but {source} names {others}: remove one of the two"


def check_namespace(context: Context) -> None:
    """Raise ``SettingsError`` if a variable would lead away from the namespace of a context that the user has named."""
    other = os.environ.get("NACOS_CORE_NAMESPACE")
    if context.namespace and other and namespace_of(other) != namespace_of(context.namespace):
        raise SettingsError(
            t"the context {context.name} is for the namespace {context.namespace}, but NACOS_CORE_NAMESPACE names "
            t"{other}: unset it, or choose with {Parameter('namespace')}"
        )


def find_folder() -> Path:
    """Return the folder of the contexts, which need not exist."""
    return Path(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"), "nacos-core", "contexts")


def list_names() -> list[str]:
    """Return the names of all contexts."""
    return sorted(each.stem for each in find_folder().glob("*.json") if _NAME.fullmatch(each.stem))


def read_current() -> str:
    """Return the name that ``context use`` has chosen; empty if there is none."""
    file = find_folder() / "current"
    return file.read_text("utf-8", "replace").strip() if os.path.exists(file) else ""


def find_chosen() -> str:
    """Return the name of the context for a command without ``--context``; empty if there is none."""
    return os.environ.get(VARIABLE) or read_current()


def load(name: str) -> Context:
    """Return a context. Raise ``SettingsError`` if it is missing, damaged or open to other users."""
    file = find_file(name)
    try:
        if PLATFORM.has_file_modes and file.stat().st_mode & 0o077:
            raise SettingsError(f"other users have access to the context {name}: run `chmod 600 {file}`")
        return msgspec.structs.replace(_decode(file.read_bytes()), name=name)
    except FileNotFoundError:
        remedy = guess_of(name, list_names()) or t": {action('login', rest='URL', context=name)} creates it"
        raise SettingsError(t"there is no context {name}{remedy}") from None
    except (OSError, ValueError) as error:
        raise SettingsError(t"cannot read {file} ({error}): {action('context remove', name)} removes it") from None


def _decode(content: bytes) -> Context:
    try:
        return msgspec.json.decode(content, type=Context)
    except msgspec.DecodeError as error:
        from nacos_core.formats.spaces import add_hint  # every command imports this module

        raise ValueError(add_hint(error, content)) from None


def save(context: Context) -> None:
    """Create or replace a context."""
    _write(find_file(context.name), msgspec.json.format(msgspec.json.encode(context)))


def use(name: str) -> None:
    """Make a context the current one, or none for an empty name."""
    _write(find_folder() / "current", name.encode())


def find_file(name: str) -> Path:
    """Return the file of a context. Raise ``SettingsError`` if the name is invalid."""
    if not _NAME.fullmatch(name):
        raise SettingsError(f"{name!r} is no name for a context: use up to 80 letters, digits and - _ .")
    return find_folder() / f"{name}.json"


def _write(path: Path, content: bytes) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with replace_atomically(path) as file:
        file.write(content + b"\n")
