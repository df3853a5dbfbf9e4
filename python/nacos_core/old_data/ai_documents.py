"""Documents of the AI registry that 0.2.0 has stored without a check."""

from contextlib import suppress
from typing import Final

from nacos_core.domain.ai import server_json
from nacos_core.domain.ai.rules import Refused
from nacos_core.domain.ai.shapes import Object
from nacos_core.features.ai import a2a
from nacos_core.features.ai.documents import Specification, read_specification, to_json

_ADDRESS_FIELDS: Final = ("url", "preferredTransport", "protocolVersion", "additionalInterfaces")


def repair_card(card: Object) -> Object:
    """Return an agent card as ``a2a.unite`` does. It loses the fields that no client could decode."""
    card = a2a.drop_unreadable(card)
    if not a2a.is_old(card.get("protocolVersion", "")):  # they came from the first interface, whatever its version
        card = {name: each for name, each in card.items() if name not in _ADDRESS_FIELDS}
    return a2a.unite(card)


def convert_server(content: bytes) -> Specification | None:
    """Convert a standard ``server.json`` that was stored as it came. Return None for any other specification."""
    with suppress(Refused):
        if server_json.is_standard(content):
            return read_specification(to_json(server_json.convert(content).specification))
    return None
