"""Decodes answers into the types of ``results``."""

import msgspec

from nacos_core.client.errors import ServerRefused


def decode[Answer](data: object, type: type[Answer]) -> Answer:
    """Return the data of a response as this type. Raise ``ServerRefused`` if it has another form."""
    try:
        return msgspec.convert(data, type)
    except msgspec.ValidationError as error:
        raise ServerRefused(f"cannot read the answer of this server, which may have another version: {error}") from None
