"""`python pool_applications.py SERVERS DATA_ID`: starts and stops application processes as its standard input says.

A line is `start NAME KIND IP` or `stop NAME`. A process that exits starts again, as under a service manager. Each
prints its name and the setting `pool` that it has, and has its own loopback address as its machine.

| `pool` | Effect |
|---|---|
| 0 | the process exits |
| negative | its health path fails |
| no number | it cannot start. The kind `live` also rejects it while it runs; the kind `lazy` notices nothing |

The kind `once` reads the configuration at its start, and does not listen.
"""

import os
import select
import signal
import socket
import sys
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import nacos_core
import nacos_core.client.blocking


@dataclass
class Settings:
    pool: int


def run_application(servers: str, data_id: str, name: str, kind: str, ip: str) -> None:
    connect, pools = socket.socket.connect, [""]

    def connect_from_own_address(self: socket.socket, address: tuple) -> None:
        self.bind((ip, 0))
        connect(self, address)

    def use(pool: object) -> None:
        pools.append(str(pool))
        os.write(1, f"{name} {pool}\n".encode())
        if pools[-1] == "0":
            os._exit(1)

    class Health(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(503 if pools[-1].startswith("-") else 200)
            self.end_headers()

        def log_message(self, *arguments: object) -> None:
            pass

    socket.socket.connect = connect_from_own_address
    with nacos_core.connect(servers, request_timeout_seconds=60) as client:
        if kind == "live":
            use(client.config.live(data_id, Settings, on_change=lambda new: use(new.pool)).value.pool)
        else:
            use(int(client.config.get(data_id).text.removeprefix("pool: ")))
        health = ThreadingHTTPServer((ip, 0), Health)
        client.naming.register(data_id, ip, health.server_port)
        if kind != "lazy":
            health.serve_forever()
        threading.Thread(target=health.serve_forever, daemon=True).start()
        with client.config.watch(data_id) as changes:
            for config in changes:
                use(config.text.removeprefix("pool: "))


def main(servers: str, data_id: str) -> None:
    wanted: dict[str, list[str]] = {}
    pids: dict[str, int] = {}
    try:
        while True:
            if select.select([0], [], [], 1)[0]:
                if not (lines := os.read(0, 65536).decode().splitlines()):
                    return
                for action, name, *more in map(str.split, lines):
                    wanted[name] = more
                    if action == "stop":
                        del wanted[name]
                        os.kill(pids[name], signal.SIGKILL)
            pids = {name: pid for name, pid in pids.items() if os.waitpid(pid, os.WNOHANG)[0] == 0}
            for name in wanted.keys() - pids.keys():
                if (pid := os.fork()) == 0:
                    try:
                        run_application(servers, data_id, name, *wanted[name])
                    finally:
                        os._exit(1)
                pids[name] = pid
    finally:
        for pid in pids.values():
            os.kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    main(*sys.argv[1:])
