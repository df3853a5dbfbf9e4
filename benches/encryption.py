"""`make encryption-bench`: compare publications with and without --data-key-file. It takes less than a minute."""

import argparse
import os
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

import compare
import compare_report as report
from compare_servers import find_load, machine_facts, raise_open_files_limit, this_server
from nacos_core.system.data_keys import KEY_BYTES, format_secrets

LOADS = (
    compare.load("HTTP config publish, 1 KB", "http-config-publish", 0.9, durable=True),
    compare.load("gRPC config publish, 1 KB, 32 in flight", "grpc-config-publish --in-flight 32", 0.9, durable=True),
)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7, help="runs of each load on each server (%(default)s)")
    options = compare.Options(find_load(None, compare.CHECKOUT), parser.parse_args().rounds, seconds=0.75)
    raise_open_files_limit()
    facts = machine_facts(compare.CHECKOUT)
    facts["Loads"] = f"64 connections over loopback, {options.rounds_count} runs each, alternating"
    with tempfile.TemporaryDirectory(prefix="nacos-encryption-") as folder:
        key_file = Path(folder) / "data.key"
        key_file.write_bytes(format_secrets([os.urandom(KEY_BYTES)]))
        encrypted = replace(this_server(Path(folder), "--data-key-file", str(key_file)), name="encrypted")
        servers = encrypted, replace(this_server(Path(folder)), name="plain")
        with compare.running(servers, 1):
            rows = [row for each in LOADS if (row := compare.load_row(servers, options, each))]
    legend = "The columns and marks are those of `make compare`."
    table = report.load_table(("encrypted", "plain"), rows)
    compare.print_section("Encrypted data (`make encryption-bench`)", facts, legend, table)
    return 0


if __name__ == "__main__":
    sys.exit(main())
