"""Processes of `nacos-core sync` and `run`."""

from contextlib import contextmanager

import nacos_core
from support.forks import ForkedProcess, run_command
from support.node_process import clean_environment
from support.patience import PATIENCE_S, wait_until


class Agents:
    def __init__(self, url, folder, server=None):
        self.server, self.folder, self.processes = server, folder, []
        self.environment = clean_environment() | {"NACOS_CORE_SERVER": url}

    def __enter__(self):
        return self

    def __exit__(self, *error):
        for each in self.processes:
            each.terminate()
        for each in self.processes:
            each.wait()
        print(self.read("log"))
        assert "Traceback" not in self.read("log")

    def run(self, command, *words):
        return run_command([command, "--timeout", str(PATIENCE_S), *words], self.folder, self.environment)

    def start(self, command, *words):
        with open(self.folder / "log", "a+") as log:
            arguments = [command, "--timeout", str(PATIENCE_S), *words]
            self.processes.append(ForkedProcess(arguments, self.folder, self.environment, [log.fileno()] * 3))
        return self.processes[-1]

    def read(self, name):
        try:
            return (self.folder / name).read_text()
        except FileNotFoundError:
            return ""

    def wait_for(self, text, name="log"):
        wait_until(lambda: text in self.read(name))


@contextmanager
def open_agents(folder):
    with nacos_core.testing.server() as server, Agents(server.url, folder, server) as agents:
        yield agents
