"""``nacos-core doctor``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from nacos_core.tools.shared.commands import command
from nacos_core.tools.shared.exit_codes import DONE, REFUSED
from nacos_core.tools.shared.remote import connected

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.tools.shared.printer import Printer


@command("doctor", epilog="The exit code is 1 if there are problems.")
@connected()
def main(out: Printer, client: BlockingClient) -> int:
    """Check from this machine whether Nacos clients can use a server.

    It checks HTTP, gRPC, TLS, login, clock, versions, proxies, and the troubles of the cluster. It contacts only the
    servers of --server, and works with Nacos, too.
    """
    found = client.cluster.diagnose()
    out.result([{"server": server, "findings": findings} for server, findings in found.items()])
    for server, findings in found.items():
        out.text(server, *(f"  {each.outcome:<8} {each.check:<6} {each.text}" for each in findings))
    out.hint("This checks the way to the server. `nacos-core status` checks services and configurations.")
    return REFUSED if any(each.outcome == "problem" for findings in found.values() for each in findings) else DONE
