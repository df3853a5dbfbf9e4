"""``nacos-core doctor``: check why clients cannot use a server, and name the remedy."""

import argparse
import os
from functools import partial

import msgspec

from nacos_core.tools.shared import remote
from nacos_core.tools.shared.credentials import origin_of
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line


def build_parser() -> Parser:
    """Build the parser."""
    return Parser(
        prog="nacos-core doctor",
        parents=[remote.server_options()],
        description="Check from this machine whether Nacos clients can use a server: HTTP, gRPC, TLS, login, clock, "
        "versions, proxies, and the troubles of its cluster. Contacts only the servers of --server. Works with Nacos, "
        "too.",
        epilog="Exit codes: 0 no problem, 1 problems found, 2 invalid arguments, 130 interrupted.",
    )


def main(arguments: list[str]) -> int:
    """Run the command. Return 0, or 1 if there are problems."""
    return remote.run("doctor", partial(_examine, build_parser().parse_args(arguments)))


async def _examine(args: argparse.Namespace) -> int:
    from nacos_core.client.diagnosis import diagnose
    from nacos_core.client.servers import parse_servers

    credentials = None if args.username is None else (args.username, args.password)
    servers = parse_servers(args.server)
    tls = remote.choose_tls(args, servers)
    results = []
    for server in servers:
        findings = await diagnose(
            server,
            environment=os.environ,
            credentials=credentials,
            is_login_optional=bool(origin_of(args)),
            tls=tls,
            timeout_seconds=args.timeout,
        )
        results.append((server, findings))
    if args.json:
        print_json([{"server": str(server), "findings": msgspec.to_builtins(found)} for server, found in results])
    else:
        for server, findings in results:
            print_line(f"{server}")
            for each in findings:
                print_line(f"  {each.outcome:<8} {each.check:<6} {each.text}")
    return REFUSED if any(each.outcome == "problem" for _, findings in results for each in findings) else DONE
