"""The integrations beside the real tracers, and beside packages that read Django's `DATABASES`."""

import json
import subprocess
import sys
from pathlib import Path

import httpx
import pytest

import nacos_core
from nacos_core.integrations.httpx import ServiceTransport
from support import patience
from support.node_process import clean_environment
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports
from support.postgres import needs_postgres, open_postgres

SUPPORT = Path(patience.__file__).parent


def run_program(name, *arguments):
    return run_python("-m", f"support.{name}", *arguments)


def run_python(*arguments):
    command = [sys.executable, *map(str, arguments)]
    environment = clean_environment()
    done = subprocess.run(command, cwd=SUPPORT.parent, env=environment, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return json.loads(done.stdout)


@pytest.mark.parametrize("tracer", ["OpenTelemetry", "Sentry"])
def test_each_integration_works_and_is_traced(node, tmp_path, tracer):
    results = run_program("traced_shop", tracer, node.url, tmp_path)
    uploads = [case for case in results if " stream_" in case] if tracer == "Sentry" else []
    assert {results.pop(case)["answer"] for case in uploads} <= {"none"}, "Sentry traces no stream of requests"
    assert len(results) + len(uploads) == 18
    for case, result in results.items():
        expected = f"{tmp_path}/second" if case in ("django", "sqlalchemy") else result["trace"]
        assert (expected in result["answer"], result["spans"] > 0) == (True, True), (case, result)


GUNICORN = """
from nacos_core.integrations.gunicorn import register
from support import traced_shop
traced_shop.app = traced_shop.create_app(traced_shop.TRACERS["{tracer}"]())
when_ready, bind, worker_class = register("orders", drain_seconds=0), "127.0.0.1:{port}", "asgi"
"""


@pytest.mark.thorough
@pytest.mark.parametrize("tracer", ["OpenTelemetry", "Sentry"])
def test_traced_gunicorn_registers(node, tmp_path, tracer):
    (tmp_path / "conf.py").write_text(GUNICORN.format(tracer=tracer, port=free_ports(1)[0]))
    command = [sys.executable, "-m", "gunicorn", "-c", tmp_path / "conf.py", "support.traced_shop:app"]
    trace_id, span_id = "a" * 32, "b" * 16
    headers = {"traceparent": f"00-{trace_id}-{span_id}-01", "sentry-trace": f"{trace_id}-{span_id}-1"}
    with (
        subprocess.Popen(command, cwd=SUPPORT.parent, env=clean_environment() | {"NACOS_CORE_SERVER": node.url}) as web,
        nacos_core.connect(node.url) as client,
        httpx.Client(transport=ServiceTransport(client), headers=headers, timeout=PATIENCE_S) as http,
    ):
        try:
            wait_until(lambda: client.naming.select_one("orders"))
            wait_until(lambda: trace_id in http.get("http://orders/").json())
        finally:
            web.terminate()


def test_django_packages_know_sqlite(node, tmp_path):
    entries = [json.dumps({"ENGINE": "django.db.backends.sqlite3", "NAME": f"{tmp_path}/{each}"}) for each in "ab"]
    result = run_program("django_neighbours", node.url, tmp_path, *entries)
    assert result == {"queries": 1, "connector": "SqliteBackupConnector", "has_table": True}
    assert not (tmp_path / "a").exists()


CACHING = """
import json, sqlite3, sys, django, nacos_core
from contextlib import closing
from django.conf import settings
from nacos_core.integrations.django import follow
from support.patience import wait_until

address, folder, case = sys.argv[1:]
for name in "ab":
    with closing(sqlite3.connect(f"{folder}/{name}")) as database:
        database.executescript(f"CREATE TABLE shop_item (id, name); INSERT INTO shop_item VALUES (1, '{name}')")
client = nacos_core.connect(address)
client.config.publish("db.yaml", "name: a")
live = client.config.live("db.yaml", dict)
entry = follow(live, lambda it: {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{folder}/{it['name']}"})
keyed = []
def own_key(compiler):
    keyed.append(compiler)
    return compiler.as_sql()[0]
more = {"CACHALOT_QUERY_KEYGEN": "__main__.own_key"} if case == "own keys" else {}
apps = ["cachalot"] + ["django.contrib.contenttypes"] * (case != "script")
settings.configure(DATABASES={"default": entry}, INSTALLED_APPS=apps, **more)
django.setup()
from django.db import close_old_connections, connection, models

class Item(models.Model):
    name = models.TextField()
    class Meta:
        app_label = "shop"

def read():
    return Item.objects.get().name

def change(name):
    client.config.publish("db.yaml", f"name: {name}")
    wait_until(lambda: live.value["name"] == name)

connection.ensure_connection()
change("b")
names = [read()]  # the request ends on its connection
close_old_connections()
names.append(read())
change("a")
close_old_connections()
names.append(read())
print(json.dumps([names, connection.connection is None, bool(keyed)]))
"""


@pytest.mark.parametrize("case", ["project", "script", pytest.param("own keys", marks=pytest.mark.thorough)])
def test_cachalot_keeps_the_rows_of_databases_apart(node, tmp_path, case):
    names, is_cached, has_own_keys = run_python("-c", CACHING, node.url, tmp_path, case)
    assert (names, is_cached, has_own_keys) == (["a", "b", "a"], True, case == "own keys")


@pytest.mark.external
@needs_postgres
def test_django_packages_know_postgres_and_its_new_login(node, tmp_path):
    with open_postgres() as postgres:
        postgres.run("CREATE ROLE owner LOGIN SUPERUSER PASSWORD 'new'")
        entry = {
            "ENGINE": "django.db.backends.postgresql",
            "NAME": "postgres",
            "HOST": "127.0.0.1",
            "PORT": postgres.port,
        }
        entries = [json.dumps(entry | {"USER": "owner", "PASSWORD": each}) for each in ("old", "new")]
        result = run_program("django_neighbours", node.url, tmp_path, *entries)
    assert result == {"queries": 1, "connector": "PgDumpBinaryConnector", "has_table": True}
