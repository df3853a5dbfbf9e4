"""A week of correct commands from a pipeline meets no objection. None of them has `--force`."""

import json
import shlex
from pathlib import Path

import pytest

from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.commands import Commands

ORDERS = """\
server:
  port: 8080
shop:
  price: 18.5
  banner-enabled: "true"
  # lifetime of a cart
  cart-minutes: 30
  hosts:
    - db1:5432
    - db2:5432
---
spring:
  config:
    activate:
      on-profile: test
shop:
  cart-minutes: 1
"""
DATASOURCE = """\
spring.datasource.url=jdbc:postgresql://${{ db.host }}/shop
spring.datasource.password=${{ db.password }}
shop.image=registry.example/shop:${{ image.tag }}
"""
FLOW_RULES = """\
// Limits of the shop, in calls per second
[
  {"resource": "/orders", "grade": 1, "count": 200}, // the checkout
  /* Search is cheap. */
  {"resource": "/search", "grade": 1, "count": 900}
]
"""
SHARDING = """\
databaseName: shop
rules:
  - !SHARDING
    tables:
      orders:
        actualDataNodes: ds_${0..1}.orders_${0..3}
  - !BROADCAST
    tables: [countries]
props:
  sql-show: false
"""
LEGACY = "info:\n  version: @project.version@\npool: 5\nretries: 2\n"
"""A client of Nacos has stored it. It is no YAML, and its reader replaces the placeholder first."""
PASTED = '{"resource": "/pay",\xa0"count": 5}\n'
COMMIT = "9fceb02d0ae598e95dc970b74767f19372d61af8"


class Pipeline:
    """Runs commands with a token, in the working folder."""

    def __init__(self, url):
        self._url, self._admin = url, Commands(url, "--password", ADMINISTRATOR_PASSWORD)
        self.count = 0

    def renew_token(self, name):
        token = self._admin.ok("token", "add", name, "--role", "deploys", "--days", "90").strip()
        self._admin.run("permission", "add", "deploys", "*:*:*", "rw")
        self._admin.run("permission", "add", "deploys", "*:*:*", "u")
        self._commands = Commands(self._url, "--username", "ci", "--password", token)

    def __call__(self, line, stdin="", *, is_admin=False):
        self.count += 1
        return (self._admin if is_admin else self._commands).ok(*shlex.split(line), stdin=stdin.encode())

    def set_file(self, data_id, content, options=""):
        Path(data_id).write_text(content)
        return self(f"config set {data_id} --file {data_id} {options}")

    def undo(self, printed):
        self(f"changes undo {json.loads(printed)['changeId']} --yes")


def put(path, content):
    Path("git", path).parent.mkdir(parents=True, exist_ok=True)
    Path("git", path).write_text(content)


def edit(path, old, new):
    content = Path("git", path).read_text()
    assert old in content
    put(path, content.replace(old, new))


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        running.config.publish("legacy.yaml", LEGACY, type="yaml")
        running.config.publish("pasted.json", PASTED, type="json")
        running.config.publish("workflow.yaml", "run: echo ${{ github.sha }}\n", type="yaml")
        yield running


def publish_files(run):
    run("namespace add staging", is_admin=True)
    run("namespace add live-eu", is_admin=True)
    for namespace in ("public", "staging", "live-eu"):
        run.set_file("orders.yaml", ORDERS, f"-n {namespace}")
    run.set_file("flow-rules.json", FLOW_RULES)
    run.set_file("sharding.yaml", SHARDING)
    run.set_file("allowed.txt", "10.0.0.7\n10.0.0.8\n")
    run.set_file("features.properties", "search=true\nwishlist=false\n")
    run.set_file("maintenance.json", '{"enabled": true, "until": "02:00"}\n')
    run("config set banner", "Welcome\nto the shop\n")
    run("value set db.host db1.example")
    run("value set db.password --secret", "correct-horse-7")
    run(f"value set image.tag {COMMIT}")
    run.set_file("datasource.properties", DATASOURCE, "--values")


def change_files(run):
    run.set_file("allowed.txt", "10.0.0.7\n")
    run.set_file("features.properties", "search=true\n")
    run.set_file("maintenance.json", '{"enabled": false}\n')
    run("config set banner", "Notice: closed on Monday\n")
    run("config set features.properties -", "# all features are on\n")
    run("config set logo", "./images/logo.svg")
    run("config set allowed.txt", "10.0.0.7\n10.0.0.9\n")
    run("config set allowed.txt 10.0.0.9")
    run.set_file("sharding.yaml", SHARDING.replace("0..3", "0..7"))
    run.set_file("flow-rules.json", FLOW_RULES.replace("200", "150"))
    run.set_file("legacy.yaml", LEGACY.replace("pool: 5", "pool: 6"))
    run.set_file("pasted.json", PASTED.replace("5", "6"))
    run.set_file("workflow.yaml", "name: build\nrun: echo ${{ github.sha }}\n")


def change_keys(run):
    run("config key set orders.yaml shop.price 19.90")
    run("config key set orders.yaml shop.shipping 4.90")
    run("config key set orders.yaml server.port '${PORT:8080}'")
    run("config key set orders.yaml shop.banner-enabled false")
    run("config key add-item orders.yaml shop.hosts db3:5432")
    run("config key set sharding.yaml props.sql-show true")
    run("config key set legacy.yaml retries 3")
    run("config key set orders.yaml shop.cart-minutes 45 -n staging")
    run("config promote orders.yaml shop.cart-minutes --from staging --to live-eu --yes")
    run(f"value set image.tag {COMMIT[::-1]} --wait")
    run("value set db.password --secret --wait", "battery-staple-8")
    run.undo(run("value set db.host db2.example --json"))


def work_in_git(run):
    run("config export --folder git")
    run("config plan git --prune --exit-code")
    edit("configs/sharding.yaml", "0..7", "0..15")
    edit("configs/legacy.yaml", "pool: 6", "pool: 7")
    put("configs/orders.yaml.orig", ORDERS)
    run("config plan git --prune")
    run("config apply git --prune --yes")
    run.renew_token("ci-new")
    edit("configs/sharding.yaml", "0..15", "0..31")
    edit("configs/flow-rules.json", "900", "800")
    edit("values.yaml", COMMIT[::-1], COMMIT)
    run("config apply git --prune --yes")
    put("namespaces/live-us/configs/orders.yaml", ORDERS)
    run("config apply git --prune --yes", is_admin=True)
    edit("namespaces/live-us/configs/orders.yaml", "8080", "8081")
    put("namespaces/live-us/configs/sale.yaml", "percent: 10\n")
    run("config apply git --prune --yes")
    Path("git/namespaces/live-us/configs/sale.yaml").unlink()
    run("config apply git --prune --yes")
    run("config plan git --prune --exit-code")


def copy_and_take_back(run, server):
    run("config export staging.zip -n staging")
    run("namespace add staging-2", is_admin=True)
    run("config import staging.zip -n staging-2")
    run("config export public.zip")
    run("config key set legacy.yaml pool 8")
    run("config import public.zip --policy overwrite")
    created = run.set_file("sale.yaml", "percent: 10\n", "--json")
    with server.client() as application, application.config.watch("sale.yaml"):
        application.config.get("banner")  # it follows the request that listens
        run.undo(created)
    run("config remove banner")


def test_week_of_correct_commands_needs_no_confirmation(server):
    run = Pipeline(server.url)
    run.renew_token("ci-old")
    for day in (publish_files, change_files, change_keys, work_in_git):
        day(run)
    copy_and_take_back(run, server)
    assert run.count >= 55
    assert server.config.get("legacy.yaml").text == LEGACY.replace("5", "7").replace("2", "3")
    assert server.config.get("sharding.yaml").text == SHARDING.replace("0..3", "0..31").replace("false", "true")
    assert [server.config.get(each) for each in ("orders.yaml.orig", "sale.yaml")] == [None, None]


def test_export_applies_on_an_empty_node_but_excuses_no_edit(server):
    server.config.publish("flow-rules.json", FLOW_RULES, type="json")
    server.config.publish("merged.properties", "<<<<<<< a\nb=1\n=======\nb=2\n>>>>>>> c\n", type="properties")
    server.config.publish("joined.yaml", "db:\n  url:h2\n", type="yaml")
    Commands(server.url, "--password", ADMINISTRATOR_PASSWORD).ok("config", "export", "--folder", "git")
    with stopped.server() as empty:
        commands = Commands(empty.url)
        for content in ("a: [1\n", "db:\n  url:h2\n"):
            put("configs/new.yaml", content)
            code, _, refusal = commands.run("config", "apply", "git")
            assert code == 1
            assert ("new.yaml" in refusal, "legacy.yaml" in refusal, "joined.yaml" in refusal) == (True, False, False)
        Path("git/configs/new.yaml").unlink()
        commands.ok("config", "apply", "git")
        for each in ("legacy.yaml", "pasted.json", "workflow.yaml", "flow-rules.json", "merged.properties"):
            assert empty.config.get(each).text == server.config.get(each).text

    with stopped.server() as other:
        other.config.publish("legacy.yaml", "pool: 5\n", type="yaml")
        assert "content is not yaml" in Commands(other.url).refused("config", "apply", "git", "--force")
