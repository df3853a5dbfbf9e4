"""Four nginx under load get their files from `sync`, and their backends from `run`."""

import subprocess
import sys
from contextlib import ExitStack

import pytest

import nacos_core
from support.agents import open_agents
from support.http_load import load
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports
from support.tools import need

pytestmark = [pytest.mark.slow, pytest.mark.external]

FROM_OWN_ADDRESS = """
import socket, sys
from nacos_core import cli
connect = socket.socket.connect
socket.socket.connect = lambda self, address: (self.bind((sys.argv[1], 0)), connect(self, address))[1]
sys.exit(cli.main(sys.argv[2:]))
"""
UPSTREAM = "upstream orders { {% for each in service('orders') %} server {{ each.address }}; {% endfor %} }"
SITE = "location / { proxy_pass http://orders; proxy_next_upstream off; add_header version 1; }"
NGINX = "nginx -p . -e error.log -c nginx.conf"


def start_backend(agents, stack, name):
    (agents.folder / name).mkdir()
    (agents.folder / name / "index.html").write_text(name)
    (port,) = free_ports(1)
    program = f"exec {sys.executable} -m http.server -b 127.0.0.1 -d {name} {port} 2>/dev/null"
    process = agents.start("run", "--register", f"orders:{port}", "--", "sh", "-c", program)
    stack.callback(process.kill)  # its drain would wait for the files of the proxies, which end too
    agents.wait_for(f"registered 127.0.0.1:{port}")
    return process


def start_proxy(agents, stack, ip, port):
    def start(*words):
        stack.callback(stack.enter_context(subprocess.Popen(words, cwd=folder, env=agents.environment)).terminate)

    folder = agents.folder / ip
    folder.mkdir()
    (folder / "upstream.j2").write_text(UPSTREAM)
    http = f"access_log off; include orders.conf; server {{ listen {ip}:{port}; include shop.conf; }}"
    (folder / "nginx.conf").write_text(f"daemon off; pid nginx.pid; events {{}} http {{ {http} }}")
    files = [
        (f"{folder}/shop.conf", "--config", "shop.conf"),
        (f"{folder}/orders.conf", "--template", f"{folder}/upstream.j2"),
    ]
    assert [agents.run("sync", *each, "--once").returncode for each in files] == [0, 0]
    start(*NGINX.split())
    agents.wait_for("\n", f"{ip}/nginx.pid")
    for each in files:
        handling = "--check", f"{NGINX} -t 2>> checks", "--reload", f"{NGINX} -s reload"
        start(sys.executable, "-c", FROM_OWN_ADDRESS, ip, "sync", *each, *handling)


def test_one_tries_a_broken_file_and_no_request_fails_while_all_backends_change(tmp_path):
    need("nginx")
    ips, (port,) = [f"127.0.0.{number}" for number in range(2, 6)], free_ports(1)
    with open_agents(tmp_path) as agents, ExitStack() as stack:
        client = stack.enter_context(agents.server.client(request_timeout_seconds=PATIENCE_S))
        client.config.publish("shop.conf", SITE)
        old = [start_backend(agents, stack, name) for name in ("old-1", "old-2")]
        for ip in ips:
            start_proxy(agents, stack, ip, port)
        wait_until(lambda: len(client.config.delivery("shop.conf").clients) == 4)

        with load(ips, port) as answers:
            with pytest.raises(nacos_core.ChangeFailed):
                client.changes.wait(client.config.set("shop.conf", f"{SITE} broken;", steps=[25, 100]))
            assert sum("broken" in agents.read(f"{ip}/checks") for ip in ips) == 1
            client.changes.wait(
                client.config.set("shop.conf", SITE.replace("1", "2"), steps=nacos_core.Steps([25, 100], 3))
            )
            for process, name in zip(old, ("new-1", "new-2"), strict=True):
                start_backend(agents, stack, name)
                process.terminate()
                assert process.wait() == 143
            wait_until(lambda: all(answers[ip, "2", "new-2"] for ip in ips))
        print(f"{answers.total()} requests")
        assert [each for each in answers if each[0] == "failed"] == []
