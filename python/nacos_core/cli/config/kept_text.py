"""The record beside the text of an edit: which configuration the text is for, and which version it began with."""

from pathlib import Path

import msgspec

from nacos_core.errors import SettingsError
from nacos_core.system.atomic_file import replace_atomically


class Origin(msgspec.Struct, frozen=True, rename="camel"):
    """The target and the base of an edited text."""

    servers: list[str]
    key: tuple[str, str, str]
    """Namespace, group and data id."""
    base: str | None
    """The content that the author has seen; None if the configuration did not exist."""

    def describe(self) -> str:
        """Return the name of the target."""
        return f"{'/'.join(self.key)} at {','.join(self.servers)}"

    def has_target_of(self, other: Origin) -> bool:
        """Return whether both are for one configuration. Lists with a common member name the same cluster."""
        return self.key == other.key and not set(self.servers).isdisjoint(other.servers)


def find_record(text: Path) -> Path:
    """Return the file for the origin of a text."""
    return text.with_name(f".{text.name}.origin")


def save_origin(text: Path, origin: Origin) -> None:
    """Write the origin of a text into a private file."""
    with replace_atomically(find_record(text)) as file:
        file.write(msgspec.json.encode(origin))


def load_origin(text: Path) -> Origin | None:
    """Return the origin of a text; None if it was copied without it."""
    record = find_record(text)
    try:
        return msgspec.json.decode(record.read_bytes(), type=Origin)
    except FileNotFoundError:
        return None
    except (OSError, ValueError, msgspec.DecodeError) as error:
        raise SettingsError(f"cannot read {record}, which has the base of the text: {error}") from None
