"""The recipes for Python programs run as they are printed."""

import ast
import asyncio
import re
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import httpx
import pytest

from support.node_process import clean_environment
from support.paths import ROOT
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

pytestmark = pytest.mark.thorough

APPLICATION = """
import os, nacos_core
ALLOWED_HOSTS, SECRET_KEY, WSGI_APPLICATION = ["*"], "key", "shop.app"
client = nacos_core.connect(request_timeout_seconds=60)

def app(environment, start):
    client.config.publish("worker", str(os.getpid()))
    start("200 OK", [("worker", str(os.getpid()))])
    return []
"""


def read_recipe(title):
    section = (ROOT / "docs/reference/embedding.md").read_text().partition(f"# {title}\n")[2].partition("\n##")[0]
    return re.findall(r"^```python\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


@contextmanager
def serve(file, recipe, *words):
    """Yield the process, and a function that returns the worker which has used the node."""

    def find_worker():
        with suppress(httpx.TransportError):
            return httpx.get(f"http://127.0.0.1:{port}", timeout=PATIENCE_S, trust_env=False).headers.get("worker")

    node_port, port = free_ports(2)
    file.write_text(recipe.replace("8848", str(node_port)))
    file.with_name("shop.py").write_text(APPLICATION)
    environment = clean_environment() | {"NACOS_CORE_SERVER": f"127.0.0.1:{node_port}"}
    with subprocess.Popen([sys.executable, *words, f"127.0.0.1:{port}"], cwd=file.parent, env=environment) as process:
        try:
            yield process, find_worker
        finally:
            process.terminate()
    assert process.returncode == 0


@pytest.mark.external
def test_pytest_asyncio(tmp_path):
    """It is installed apart, because it would change every other run of pytest."""
    online = {name: value for name, value in clean_environment().items() if name != "PYTHONPATH"}  # the network guard
    install = ["install", "--quiet", "--no-deps", "--target", tmp_path, "pytest-asyncio==1.5.0"]
    subprocess.run([sys.executable, "-m", "pip", *install], env=online, check=True)
    (tmp_path / "test_it.py").write_text(*read_recipe("pytest-asyncio"))
    environment = clean_environment() | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    words = [sys.executable, "-m", "pytest", "-p", "asyncio", "test_it.py"]
    assert "1 passed" in subprocess.check_output(words, cwd=tmp_path, env=environment, text=True)


def test_django_reloads_beside_its_node(tmp_path):
    recipe = "from django.core.management import execute_from_command_line as main\n" + read_recipe("Django")[0]
    with serve(tmp_path / "manage.py", recipe, "manage.py", "runserver", "--settings=shop") as (_, find_worker):
        first = wait_until(find_worker)
        # Django notices only the edits after its first scan.
        wait_until(lambda: (tmp_path / "shop.py").touch() or find_worker() != first)
        wait_until(lambda: find_worker() not in (None, first))


def test_flask_reloads_beside_its_node(tmp_path):
    start = "import sys, flask, shop\napp = flask.Flask('shop')\napp.wsgi_app = shop.app\n"
    recipe = start + read_recipe("Flask")[0].replace(
        "debug=True", "debug=True, port=int(sys.argv[1].partition(':')[2])"
    )
    with serve(tmp_path / "app.py", recipe, "app.py") as (_, find_worker):
        first = wait_until(find_worker)
        wait_until(lambda: (tmp_path / "shop.py").touch() or find_worker() != first)
        wait_until(lambda: find_worker() not in (None, first))


def test_gunicorn_reloads_beside_its_node(tmp_path):
    words = ("-m", "gunicorn", "shop:app", "--bind")
    with serve(tmp_path / "gunicorn.conf.py", *read_recipe("gunicorn"), *words) as (master, find_worker):
        first = wait_until(find_worker)
        master.send_signal(signal.SIGHUP)
        wait_until(lambda: find_worker() not in (None, first))


def test_notebook_runs_each_cell_in_a_task(capsys):
    names = {}
    with asyncio.Runner() as kernel:
        for cell in read_recipe("Notebooks"):
            kernel.run(eval(compile(cell, "cell", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names))
    assert capsys.readouterr().out == "hello\n"
