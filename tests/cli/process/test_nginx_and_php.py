"""nginx and PHP-FPM with the template and the reload of the guide, under load and not as root."""

import os
import re
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

import pytest

import nacos_core
from support.agents import open_agents
from support.http_load import load
from support.paths import ROOT
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports
from support.tools import need

pytestmark = [pytest.mark.slow, pytest.mark.external]

IP = "127.0.0.1"
FPM = str(next(Path("/usr/sbin").glob("php-fpm*"), "php-fpm"))
NGINX = "nginx -p . -e error.log -c nginx.conf"
HANDLING = ("--settle", "0.1", "--check", f"{NGINX} -t", "--reload", "sh reload.sh nginx.pid")
# It may read everything, because Python may lie in the home of root.
AS_USER = "setpriv --reuid 1234 --regid 1234 --clear-groups --inh-caps +dac_read_search --ambient-caps +dac_read_search"
POOL = """[global]
error_log = fpm.log
process_control_timeout = 60
[www]
listen = 127.0.0.1:{port}
pm = static
pm.max_children = 2
env[NAME] = {name}
"""
LOCATION = """location / {
    fastcgi_pass orders; fastcgi_next_upstream off; add_header version 1;
    fastcgi_param REQUEST_METHOD GET; fastcgi_param SCRIPT_FILENAME $realpath_root/index.php;
}"""


class Site:
    def __init__(self, agents, stack):
        self.agents, self.folder, self.stack = agents, agents.folder, stack
        self.client = stack.enter_context(agents.server.client(request_timeout_seconds=PATIENCE_S))
        guide = (ROOT / "docs/guides/without-client.md").read_text()
        for name, text in re.findall(r"<!-- file: (\S+) -->\n```\w+\n(.*?)```", guide, re.DOTALL):
            (self.folder / name).write_text(text)
        (self.folder / "index.php").write_text("<?php usleep(20000); echo getenv('NAME');")

    def start(self, command, *words):
        user = AS_USER.split() if os.getuid() == 0 else []
        words = [*user, sys.executable, "-m", "nacos_core", command, "--timeout", str(PATIENCE_S), *words]
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(words, cwd=self.folder, env=self.agents.environment, stdout=log, stderr=log)
        self.stack.callback(self.stop, process)
        return process

    def stop(self, process):
        """A second signal ends the drain of a last instance."""
        process.terminate()
        process.send_signal(signal.SIGQUIT if "run" in process.args else 0)
        process.wait(PATIENCE_S)

    def start_php(self, name, weight="1"):
        (port,) = free_ports(1)
        (self.folder / f"{name}.conf").write_text(POOL.format(port=port, name=name))
        options = (
            "--register",
            f"orders:{port}",
            "--weight",
            weight,
            "--wait-for-caches",
            "0",
            "--stop-signal",
            "QUIT",
        )
        process = self.start("run", *options, FPM, "-nF", "-p", self.folder, "-y", self.folder / f"{name}.conf")
        self.agents.wait_for(f"registered {IP}:{port}")
        return process, port

    def start_nginx(self, http, *files):
        folders = "".join(f"{each}_temp_path temp;" for each in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        main = f"daemon off; pid nginx.pid; events {{}} http {{ access_log off; root .; {folders} {http} }}"
        (self.folder / "nginx.conf").write_text(main)
        assert not any(self.start("sync", *each, "--once").wait() for each in files)
        self.start("run", "--stop-signal", "QUIT", *NGINX.split())
        self.agents.wait_for("\n", "nginx.pid")
        following = [self.start("sync", *each, *HANDLING) for each in files]
        for name, *_ in files:
            self.agents.wait_for(f"{name} is current")
        return following

    def wait_until_applied(self, name):
        wait_until(lambda: [each.state for each in self.client.config.delivery(name).clients] == ["applied"])

    def check_unconfirmed(self, port):
        with pytest.raises(nacos_core.DrainUnconfirmed):
            self.client.naming.drain(IP, port, timeout_seconds=1)

    def drain_and_stop(self, process, port):
        self.client.naming.drain(IP, port, timeout_seconds=PATIENCE_S)
        process.terminate()
        assert process.wait(PATIENCE_S) == 0


@pytest.fixture
def site():
    need("nginx", "pgrep", "openssl", FPM)
    with tempfile.TemporaryDirectory() as folder, open_agents(Path(folder)) as agents, ExitStack() as stack:
        os.chmod(folder, 0o777)
        yield Site(agents, stack)


def test_no_request_fails_after_a_confirmed_drain(site):
    (port, taken_port), upstream = free_ports(2), ("orders.conf", "--template", "upstream.j2")
    site.client.config.publish("shop.conf", LOCATION)
    (first, _), second = site.start_php("first"), site.start_php("second")
    http = f"include orders.conf; server {{ listen {IP}:{port}; include shop.conf; include *.local; }}"
    sync, _ = site.start_nginx(http, upstream, ("shop.conf", "--config", "shop.conf"))

    with load([IP] * 3, port) as answers, socket.create_server((IP, taken_port)):
        canary = site.start_php("canary", weight="0.5")
        wait_until(lambda: answers[IP, "1", "canary"])
        first.send_signal(signal.SIGQUIT)
        assert first.wait(PATIENCE_S) == 0

        # `nginx -t` accepts a port that another program has, and the reload does not.
        site.client.config.publish("shop.conf", f"listen {IP}:{taken_port}; {LOCATION}")
        wait_until(lambda: "reload failed" in str(site.client.config.delivery("shop.conf")))
        site.client.config.publish("shop.conf", LOCATION.replace("1", "2"))
        site.wait_until_applied("shop.conf")

        (site.folder / "a.local").write_text("broken;")
        site.check_unconfirmed(second[1])
        wait_until(lambda: site.client.cluster.overview().troubles)
        (site.folder / "a.local").unlink()
        site.start_php("last")
        site.drain_and_stop(*second)

        site.stop(sync)
        site.check_unconfirmed(canary[1])
        site.start("sync", *upstream, *HANDLING)
        site.drain_and_stop(*canary)
        before = answers[IP, "2", "last"]
        wait_until(lambda: answers[IP, "2", "last"] > before + 20)
    print(f"{answers.total()} requests")
    assert [each for each in answers if each[0] == "failed"] == []


def test_a_certificate_is_renewed_with_its_key(site):
    make = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=shop -keyout -"
    (old, new), (port,) = [subprocess.check_output(make.split(), text=True) for _ in range(2)], free_ports(1)
    site.client.config.publish("shop.pem", old)
    http = f"server {{ listen {IP}:{port} ssl; ssl_certificate shop.pem; ssl_certificate_key shop.pem; }}"
    site.start_nginx(http, ("shop.pem", "--config", "shop.pem"))
    assert ssl.get_server_certificate((IP, port)) in old
    site.client.config.publish("shop.pem", new)
    site.wait_until_applied("shop.pem")
    assert ssl.get_server_certificate((IP, port)) in new
