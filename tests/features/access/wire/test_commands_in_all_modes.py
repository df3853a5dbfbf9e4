"""The commands for people work after `login`: in all modes, and on both ports."""

import os
import shlex
import sys

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import free_ports
from support.commands import run_here
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import call_http

STEPS = """
namespace add dev
namespace list
config set a.txt first
config get a.txt
config edit a.txt --yes
config list
config history a.txt
config delivery a.txt
config set b.properties x=1
config set b.properties y=1 -n dev
config promote b.properties --missing --from public --to dev --yes
config export all.zip
config export --folder folder
config plan folder
config remove a.txt
config import all.zip --policy skip
config apply folder --yes
value set host db
value list
changes list
naming register db 10.0.0.1:1 --persistent
naming register db 10.0.0.2:1 --persistent
naming list db
naming list
naming history db
naming drain 10.0.0.1:1
naming deregister db 10.0.0.1:1
ai list
user add ann
role add team ann
permission add team dev:*:* r
token add ci --days 90
webhook list
cluster list
backup saved
status
doctor
"""
FURTHER_PLACES = [
    ("off", False),
    ("console", False),
    ("observe", False),
    ("on", False),
    ("console", True),
    ("on", True),
]


@pytest.mark.parametrize(
    ("mode", "is_console_port"),
    [("observe", True), *(pytest.param(*each, marks=pytest.mark.thorough) for each in FURTHER_PLACES)],
)
def test_commands_work_with_a_context(tmp_path, mode, is_console_port):
    (port,) = free_ports(1)
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(tmp_path),
        "EDITOR": shlex.join([sys.executable, "-c", "import sys; open(sys.argv[1], 'w').write('second')"]),
        "NACOS_CORE_NEW_PASSWORD": "a new password",
    }
    password = {} if mode == "off" else {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    options = () if mode == "off" else ("--auth", mode, "--console-port", str(port))
    with NodeThread(tmp_path / "node", *options, environment=password) as node:
        login = f"login 127.0.0.1:{port if is_console_port else node.port} --password '{ADMINISTRATOR_PASSWORD}'"
        lines = (login + STEPS).splitlines()
        results = {line: run_here([*shlex.split(line), "--timeout", "60"], tmp_path, environment) for line in lines}
        failures = [f"{line}: {it.stdout}{it.stderr}" for line, it in results.items() if it.returncode]
        assert not failures, "\n".join(failures)
        assert (results["config get a.txt"].stdout.strip(), "10.0.0.2" in results["naming list db"].stdout) == (
            "first",
            True,
        )


@pytest.mark.parametrize("mode", ["console", "observe"])
def test_console_port_serves_nothing_without_a_login(tmp_path, mode):
    (port,) = free_ports(1)
    with NodeThread(tmp_path, "--auth", mode, "--console-port", str(port), admin_password=ADMINISTRATOR_PASSWORD):
        for path in (phrases.V1_LIST, phrases.V1_CONFIG, "/nacos/v2/cs/config", "/nacos/v2/ns/instance/list"):
            for token in ("", "AUTH_DISABLED", "x.y.z"):
                query = {"serviceName": "a", "dataId": "a", "group": "G", "accessToken": token}
                assert call_http(port, "GET", path, query, headers={"User-Agent": "nacos-core/1"}).status == 403
