"""``nacos-core doctor``."""

from typing import TYPE_CHECKING

from nacos_core.cli.shared.commands import command, flag
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import connected, namespace_option
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer


@command("doctor", epilog="The exit code is 1 if there are problems.")
@flag("--security", help="check instead which steps to harden the installation are missing")
@namespace_option(help="the namespace of the application (public)")
@connected()
def main(out: Printer, client: BlockingClient, security: bool) -> int:
    """Check from this machine whether Nacos clients can use a server.

    It checks HTTP, gRPC, TLS, login, clock, versions, proxies, the namespace, and the troubles of the cluster. It
    contacts only the servers of --server, and works with Nacos, too.
    """
    if security:
        steps = client.access.hardening()
        out.result(steps, *(f"{'ok' if each.is_done else 'missing':<8} {each.name:<15} {each.text}" for each in steps))
        return DONE if all(each.is_done for each in steps) else REFUSED
    found = client.cluster.diagnose()
    out.result([{"server": server, "findings": findings} for server, findings in found.items()])
    for server, findings in found.items():
        out.text(server, *(f"  {each.outcome:<8} {each.check:<6} {each.text}" for each in findings))
    out.hint(t"This checks the way to the server. {action('status')} checks services and configurations.")
    return REFUSED if any(each.outcome == "problem" for findings in found.values() for each in findings) else DONE
