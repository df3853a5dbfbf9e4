"""`sync` with links, mounts, access lists and other owners."""

import os
import subprocess
import sys

import pytest

from support.agents import open_agents
from support.network_namespaces import require_namespaces
from support.patience import PATIENCE_S, wait_until
from support.tools import need

ONCE = ("sync", "out", "--config", "a", "--once")


@pytest.fixture
def agents(tmp_path):
    (tmp_path / "out").write_text("old content")
    with open_agents(tmp_path) as opened:
        opened.server.config.publish("a", "new")
        yield opened


def shell(agents, script, *prefix):
    sync = f"{sys.executable} -m nacos_core {' '.join(ONCE)} --timeout {PATIENCE_S}"
    words = [*prefix, "sh", "-ec", script.replace("SYNC", sync)]
    return subprocess.check_output(
        words, cwd=agents.folder, env=agents.environment, text=True, stderr=subprocess.STDOUT
    )


@pytest.mark.thorough
def test_a_switched_link_gets_the_file_without_a_change(agents, tmp_path):
    shell(agents, "mkdir 1 2; ln -s 1 current; ln -s 2 next")
    agents.start("sync", "current/out", "--config", "a", "--settle", "0")
    agents.wait_for("wrote")
    (tmp_path / "next").replace(tmp_path / "current")
    agents.wait_for("new", "2/out")
    agents.server.config.publish("a", "later")
    agents.wait_for("later", "2/out")
    assert agents.read("1/out") == "new"


def test_in_place_keeps_the_file_also_after_a_failure_and_a_kill(agents, tmp_path):
    os.link(tmp_path / "out", tmp_path / "same")
    for check, code in (("false", 1), ("kill -9 $PPID", -9)):
        assert agents.run(*ONCE, "--in-place", "--check", check).returncode == code
        wait_until(lambda: sorted(os.listdir(tmp_path)) == ["out", "same"])
        assert agents.read("same") == "old content"
    assert (agents.run(*ONCE, "--in-place").returncode, agents.read("same")) == (0, "new")


def test_the_next_start_repeats_a_failed_reload(agents, tmp_path):
    (tmp_path / "out").unlink()
    assert [agents.run(*ONCE, "--reload", each).returncode for each in ("false", "false", "true", "false")] == [
        1,
        1,
        0,
        0,
    ]


@pytest.mark.external
@pytest.mark.parametrize("mount", ["out other", "other out"])
def test_a_mounted_file_is_refused_with_a_remedy_that_works(agents, tmp_path, mount):
    require_namespaces()
    script = f"cp out other; mount --bind {mount}; SYNC || cat out; SYNC --in-place; cat other"
    printed = shell(agents, script, "unshare", "--mount")
    assert "mount its folder, or give --in-place\nold content" in printed
    assert (printed[-3:], sorted(os.listdir(tmp_path))) == ("new", ["other", "out"])


@pytest.mark.external
def test_another_owner_is_refused_with_a_remedy_that_works(agents, tmp_path):
    require_namespaces()
    os.chown(tmp_path / "out", 1234, 1234)
    assert "or give --in-place" in shell(agents, "SYNC || SYNC --in-place", "setpriv", "--bounding-set", "-chown")
    assert (agents.read("out"), (tmp_path / "out").stat().st_uid) == ("new", 1234)


@pytest.mark.external
@pytest.mark.parametrize("rule", ["chmod 600 out; setfacl -m u:1234:r out", "chmod 640 out; setfacl -dm u:1234:r ."])
def test_access_stays_exactly_as_it_was(agents, rule):
    need("setfacl")
    before = shell(agents, f"{rule}; getfacl out")
    for check, content in (("false", "old content"), ("true", "new")):
        agents.run(*ONCE, "--check", check)
        assert (agents.read("out"), shell(agents, "getfacl out")) == (content, before)
