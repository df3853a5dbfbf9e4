"""Instances as a template gets them. Any client can choose their fields, so no field may add a directive."""

import ipaddress
import re
from contextlib import suppress
from typing import Final, NamedTuple, SupportsIndex
from urllib.parse import quote, unquote

import jinja2

from nacos_core import Instance
from nacos_core.common.addresses import join_address, strip_brackets

_HOST: Final = re.compile(r"\w[\w.-]{0,252}", re.ASCII)


class _Encoded(str):
    """A percent-encoded text. Templates compare and split the text that was registered."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, str) and str(other) in (str(self), unquote(str(self)))

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(unquote(str(self)))

    def __contains__(self, part: object) -> bool:
        return str(part) in str(self) or str(part) in unquote(str(self))

    def split(self, sep: str | None = None, maxsplit: SupportsIndex = -1) -> list[str]:
        return [_encode(each) for each in unquote(str(self)).split(sep and unquote(sep), maxsplit)]


class _MissingKey(jinja2.Undefined):
    """Conditions may ask for metadata that some instances lack. Only printing it is an error."""

    __str__ = jinja2.StrictUndefined.__str__


class _Metadata(dict[str, str]):
    def __missing__(self, name: str) -> jinja2.Undefined:
        return _MissingKey(f"an instance lacks the metadata {name!r}")


class Backend(NamedTuple):
    """An instance in a template."""

    ip: str
    port: int
    address: str
    weight: float
    cluster: str
    metadata: dict[str, str]


def has_address(instance: Instance) -> bool:
    """Return whether an instance has a plain address or host name, and a port."""
    with suppress(ValueError):
        return instance.port > 0 and bool(
            _HOST.fullmatch(instance.ip) or not ipaddress.IPv6Address(strip_brackets(instance.ip)).scope_id
        )
    return False


def to_backend(it: Instance) -> Backend:
    """Return an instance with encoded texts."""
    ip, weight = strip_brackets(it.ip), int(it.weight) if it.weight % 1 == 0 else it.weight
    metadata = {_encode(name): _encode(text or "") for name, text in sorted(it.metadata.items())}
    return Backend(ip, it.port, join_address(ip, it.port), weight, _encode(it.cluster), _Metadata(metadata))


def _encode(text: str) -> str:
    encoded = quote(text, safe="/:@+")
    return text if encoded == text else _Encoded(encoded)
