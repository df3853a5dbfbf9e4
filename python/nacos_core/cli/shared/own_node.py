"""The node beside a command: in the same container, or with the same variables. It is the default of ``--server``."""

import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple, Self

from nacos_core.common.addresses import join_address

ADDRESS_FILE: Final = "address.json"
"""A container writes it into its data folder: ``docker exec`` sees neither its arguments nor translated settings."""
_ALL_ADDRESSES: Final = ("", "0.0.0.0", "::")


class OwnNode(NamedTuple):
    """The settings of a node that a command needs to reach it."""

    host: str
    port: int
    tls_cert: str
    tls_client_ca: str

    @classmethod
    def from_settings(cls, settings: Mapping[str, str]) -> Self:
        """Read settings by the names of their variables without the prefix. The node reports invalid ones."""
        host, port = settings.get("HOST", "").partition(",")[0].strip(" []"), settings.get("PORT", "").strip()
        number = int(port) if port.isdecimal() else 0
        certificate = settings.get("TLS_CERT", "")
        return cls(
            "127.0.0.1" if host in _ALL_ADDRESSES else host,
            number or 8848,
            certificate and str(Path(certificate).absolute()),
            settings.get("TLS_CLIENT_CA", ""),
        )

    @property
    def url(self) -> str:
        """Return the address for ``--server``. The path /nacos works with every context path."""
        return f"{'https' if self.tls_cert else 'http'}://{join_address(self.host, self.port)}"

    def save(self, data: Path) -> None:
        """Write the file for commands. Without it, as on a full disk, commands follow the variables."""
        from nacos_core.system.data_keys import make_durable

        with suppress(OSError):
            if not data.exists():
                data.mkdir(mode=0o700, parents=True)
                make_durable(data)
            (data / ADDRESS_FILE).unlink(missing_ok=True)
            (data / ADDRESS_FILE).write_text(json.dumps(self._asdict()))


def load_saved(environment: Mapping[str, str]) -> OwnNode | None:
    """Return the node that a container has started with the data folder of these variables, if any."""
    if data := environment.get("NACOS_CORE_DATA"):
        with suppress(OSError, ValueError, TypeError):
            return OwnNode(**json.loads(Path(data, ADDRESS_FILE).read_bytes()))
    return None


def find_own_node(environment: Mapping[str, str]) -> OwnNode:
    """Return the node of this container, or else the node that would start with these variables."""
    settings = {name.upper(): environment.get(f"NACOS_CORE_{name.upper()}", "") for name in OwnNode._fields}
    return load_saved(environment) or OwnNode.from_settings(settings)
