"""Contexts, edit, promotion, sync and run."""

import shlex

import pytest

from support.forks import run_command
from support.node_process import clean_environment

pytestmark = [pytest.mark.live, pytest.mark.thorough, pytest.mark.releases("1", "2", "3")]


def test_a_key_goes_from_another_namespace_to_a_file(nacos, tmp_path):
    def run(line):
        environment = clean_environment() | {"XDG_CONFIG_HOME": str(tmp_path), "VISUAL": "sed -i.old s/5/6/"}
        done = run_command(["--timeout", "1m", *shlex.split(line)], tmp_path, environment, nacos.password or "")
        assert done.returncode == 0, done
        nacos.settle()
        return done.stdout

    name = nacos.unique("shop") + ".properties"
    run(f"login {nacos.url} -n {nacos.namespace} --password-stdin")
    run(f"config set {name} 'HOST=staging\nPOOL=5' -n public")
    run(f"config set {name} HOST=prod")
    assert "POOL  5        (missing)" in run(f"config compare {name} --from public")
    run(f"config promote {name} POOL --from public")
    run(f"config edit {name} --yes")
    assert run(f"config get {name}") == "HOST=prod\nPOOL=6"
    if not nacos.release.startswith("1"):  # it has no gRPC
        run(f"sync out --config {name} --once")
        assert run(f"run --env {name} -- sh -c 'cat out; echo $HOST'") == "HOST=prod\nPOOL=6prod\n"
    run(f"config remove {name} -n public")
