"""The scripts for administration on an ordinary site, and the application that is its own registry."""

import shutil
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import httpx
import pytest

import nacos_core
from support.accounts import ADMINISTRATOR_PASSWORD
from support.cluster_process import wait_until
from support.node_process import clean_environment
from support.ordinary_site import SERVICE_SIZES, open_site
from support.patience import PATIENCE_S
from support.ports import free_ports

EXAMPLES = Path(__file__).parents[2] / "examples"

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with open_site(tmp_path_factory.mktemp("site")) as opened:
        opened.play_day()
        yield opened


def connect(site, namespace, username="nacos", password=ADMINISTRATOR_PASSWORD):
    login = {"username": username, "password": password, "request_timeout_seconds": PATIENCE_S}
    return nacos_core.connect(site.cluster.members, namespace=namespace, **login)


def run(site, script, *arguments, stdin=""):
    variables = {"NACOS_CORE_SERVER": f"127.0.0.1:{site.port}", "NACOS_CORE_PASSWORD": ADMINISTRATOR_PASSWORD}
    words = [sys.executable, EXAMPLES / "administration" / script, *arguments]
    return subprocess.run(
        words, input=stdin, env=clean_environment() | variables, capture_output=True, text=True, timeout=2 * PATIENCE_S
    )


def test_new_team_changes_production_only_after_a_review(site):
    done = run(site, "new_team.py", "shop", "ann", "bob")
    assert (done.returncode, done.stderr) == (0, "")
    secrets = dict(line.split() for line in done.stdout.splitlines())
    with connect(site, "shop-prod", "ann", secrets["ann"]) as ann, connect(site, "prod", "bob", secrets["bob"]) as bob:
        with pytest.raises(nacos_core.ServerRefused, match="protected"):
            ann.config.set("a.yaml", "a: 1")
        change = ann.config.set("a.yaml", "a: 1", review=True, message="start")
        assert (change.state, ann.config.get("a.yaml")) == ("open", None)
        request = bob.changes.review(change.id).request
        bob.changes.approve(change.id, revision=request.revision)
        ann.changes.wait(change)
        assert (request.message, ann.config.get("a.yaml").text) == ("start", "a: 1")
        with pytest.raises(nacos_core.AccessDenied):
            bob.config.get("a.yaml")


def test_rotation_without_evidence_fails_and_keeps_the_old_password(site):
    with connect(site, "dev") as client:
        client.values.set("rotated", "first-one", secret=True)
        client.config.set("db.yaml", "password: ${{ rotated }}", values=True)
        done = run(site, "rotate_password.py", "dev", "rotated", "1", stdin="second-one\n")
        assert (done.returncode, "keep the old password valid" in done.stderr) == (1, True), done
        assert client.values.reveal("rotated") == "first-one"


def test_report_names_the_services_without_a_subscriber(site):
    with site.run_services(), connect(site, "prod") as client, client.naming.subscribe("workers"):
        done = run(site, "unused_services.py", "prod", "DEFAULT_GROUP")
    names = {line.split()[0].removeprefix("DEFAULT_GROUP/") for line in done.stdout.splitlines()}
    assert (done.returncode, "workers" in names) == (0, False), done
    assert names >= {f"service-of-{size}" for size in SERVICE_SIZES}


@pytest.mark.parametrize("words", [["-m", "uvicorn", "portal:app"], ["workers.py"]], ids=["alone", "workers"])
def test_application_is_its_own_registry(words, tmp_path):
    folder, (registry, web) = shutil.copytree(EXAMPLES / "own-registry", tmp_path / "app"), free_ports(2)
    place = {"cwd": folder, "env": clean_environment() | {"REGISTRY_PORT": str(registry), "UVICORN_PORT": str(web)}}

    def list_services():
        with suppress(httpx.TransportError):
            return httpx.get(f"http://127.0.0.1:{web}/services", timeout=PATIENCE_S, trust_env=False).json()

    with subprocess.Popen([sys.executable, *words], **place) as process:
        try:
            wait_until(lambda: list_services() == ["portal"], PATIENCE_S, lambda: "the application does not answer")
            second = [sys.executable, "-m", "uvicorn", "portal:app", "--port", "0"]
            assert (
                "StartError"
                in subprocess.run(second, capture_output=True, text=True, timeout=PATIENCE_S, **place).stderr
            )
        finally:
            process.terminate()
