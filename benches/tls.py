"""`make tls-bench`: compare encrypted connections with plain ones, with r-nacos and with nginx."""

import argparse
import contextlib
import io
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

import compare
import compare_report as report
from compare_servers import (
    Address,
    Server,
    find_load,
    find_rnacos,
    machine_facts,
    raise_open_files_limit,
    rnacos,
    this_server,
)
from nacos_core.cli.encryption import tls

BESIDE_PLAIN = (
    compare.load("HTTP instance list", "http-list", 0.6),
    compare.load("HTTP config get, 1 KB", "http-config-get", 0.6),
    compare.load("gRPC service query, 1 in flight", "grpc-query"),
)
BESIDE_RNACOS = (
    compare.load("gRPC service query, 1 in flight", "grpc-query", 3.0),
    compare.load("gRPC service query, 32 in flight", "grpc-query --in-flight 32", 3.0),
)
BESIDE_NGINX = (compare.load("new connections: full handshake and one request", "http-connect", 0.8),)
NGINX = """
daemon off; master_process off; pid nginx.pid;
events {{ worker_connections 4096; }}
http {{
    access_log off;
    server {{
        listen {plain}; listen {encrypted} ssl;
        ssl_certificate {folder}/localhost.pem; ssl_certificate_key {folder}/localhost-key.pem;
        ssl_protocols TLSv1.3;
        return 200 '{{"hosts":[]}}';
    }}
}}
"""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9, help="runs of each load on each server (%(default)s)")
    options = compare.Options(find_load(None, compare.CHECKOUT), parser.parse_args().rounds, seconds=0.75)
    if shutil.which("nginx") is None:
        raise SystemExit("nginx is not on PATH: install it")
    other = find_rnacos(None, compare.CHECKOUT)
    raise_open_files_limit()
    facts = machine_facts(compare.CHECKOUT)
    facts["Loads"] = f"64 connections over loopback, {options.rounds_count} runs each, alternating; one server thread"
    facts["TLS"] = "version 1.3, X25519, ECDSA P-256, no resumption; the generator checks no signatures"
    with tempfile.TemporaryDirectory(prefix="nacos-tls-") as folder:
        tables = measure(Path(folder), options, other)
    legend = "The columns and marks are those of `make compare`."
    compare.print_section("Encrypted connections (`make tls-bench`)", facts, legend, *tables)
    return 0


def measure(folder: Path, options: compare.Options, rnacos_program: Path) -> list[str]:
    with contextlib.redirect_stdout(io.StringIO()):
        tls.main(["init", "--folder", str(folder), "localhost"])
    files = ("--tls-cert", f"{folder}/localhost.pem", "--tls-key", f"{folder}/localhost-key.pem")
    server = replace(this_server(folder, *files, "--tls", "optional", "--threads", "1"), scheme="https")

    def beside(other: Server, loads: tuple[compare.Load, ...]) -> str:
        rows = [row for each in loads if (row := compare.load_row((server, other), options, each))]
        return report.load_table(("TLS", other.name), rows)

    plain = replace(this_server(folder, "--threads", "1"), name="plain")
    with compare.running((server, plain), 1):
        held = [
            compare.hold(each, options, "grpc-hold-connections", compare.CONNECTIONS_HELD) for each in (server, plain)
        ]
        tables = [beside(plain, BESIDE_PLAIN)]
    other = rnacos(rnacos_program, folder)
    with compare.running((server, other), compare.SETTLE_SECONDS):
        tables.append(beside(replace(other, name=f"{other.name}, plain"), BESIDE_RNACOS))
    other = nginx(folder)
    with server.running(), other.running():
        tables.append(beside(replace(other, given=Address.parse(other.address.grpc)), BESIDE_NGINX))
    title = f"memory per idle gRPC connection ({compare.CONNECTIONS_HELD:,})"
    return [
        *tables,
        report.figure_table(("TLS", "plain"), [report.Figure(title, "KB", 45, *report.scaled(held, 1000))]),
    ]


def nginx(folder: Path) -> Server:
    """Return an nginx with one process. It speaks TLS on the port that other servers use for gRPC."""

    def command(address: Address, data: Path) -> list[str]:
        (data / "nginx.conf").write_text(NGINX.format(plain=address.http, encrypted=address.grpc, folder=folder))
        return ["nginx", "-p", str(data), "-c", "nginx.conf", "-e", "stderr"]

    version = subprocess.run(["nginx", "-v"], capture_output=True, text=True, check=True).stderr.split("/")[-1]
    return Server(f"nginx {version.strip()}", command, folder=folder, scheme="https")


if __name__ == "__main__":
    sys.exit(main())
