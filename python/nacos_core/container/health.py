"""``python -m nacos_core.container.health``: exit with 0 if the node of this container serves clients."""

import http.client
import os
import socket
import ssl
import sys
from contextlib import closing
from typing import Final

from nacos_core.cli.shared.own_node import OwnNode, load_saved
from nacos_core.common.wording import HTTP
from nacos_core.container.variables import find_port, read_own
from nacos_core.errors import SettingsError

_PATH: Final = "/nacos/v3/admin/core/state/readiness"
_TIMEOUT_SECONDS: Final = 4.0


def main() -> int:
    """Ask the node of this container. Print the reason if it is not ready."""
    try:
        node = load_saved(os.environ) or OwnNode.from_settings(
            read_own(os.environ, ()) | {"PORT": find_port(os.environ)}
        )
    except SettingsError as error:
        print(HTTP.render(error))
        return 1
    try:
        if node.tls_client_ca:  # this program has no certificate, so only check the port
            socket.create_connection((node.host, node.port), _TIMEOUT_SECONDS).close()
            return 0
        with closing(_connect(node)) as connection:
            connection.request("GET", _PATH)
            response = connection.getresponse()
            text = response.read(1000).decode(errors="replace")
    except (OSError, ValueError, OverflowError, http.client.HTTPException) as error:
        print(f"port {node.port}: {error}")
        return 1
    print(text)
    return 0 if response.status == 200 else 1


def _connect(node: OwnNode) -> http.client.HTTPConnection:
    if not node.tls_cert:
        return http.client.HTTPConnection(node.host, node.port, timeout=_TIMEOUT_SECONDS)
    # The certificate may lack this address. Only this container can answer there.
    unverified = ssl._create_unverified_context()
    return http.client.HTTPSConnection(node.host, node.port, timeout=_TIMEOUT_SECONDS, context=unverified)


if __name__ == "__main__":
    sys.exit(main())
