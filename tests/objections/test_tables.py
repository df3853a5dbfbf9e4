"""A mistake leaves the stored data as it is until its confirmation, and an ordinary write needs none."""

import json
import re
import shlex

import pytest

import nacos_core
from objections.tables import MISTAKES, ORDINARY, fill
from support import stopped
from support.commands import Commands
from support.patience import PATIENCE_S
from support.terminals import type_in
from support.wire.client import call_http

OPTION = re.compile(r"(?<![\w-])--[a-z]|`nacos-core (?!ai`)")
"""An option or a command, of which a Python caller is told neither."""


class Site:
    """A server that is prepared for one write."""

    def __init__(self, server, client, write):
        self.server, self.client, self.write = server, client, write
        self._before = self._read()

    def _read(self):
        """Every write of stored data is a change, or moves an open one."""
        changes = self.client.changes.list()
        return [(each.change_id, each.state) for each in changes], list(self.client.namespaces.list())

    @property
    def is_unchanged(self):
        return self._read() == self._before

    def type(self, answers):
        return type_in(f"{self.write.line} --server {self.server.url}", answers)

    def run(self, *options):
        return Commands(self.server.url).run(*shlex.split(self.write.line), *options)

    def post(self, **headers):
        request = self.write.request(self.client) if callable(self.write.request) else self.write.request
        query, form = (None, request.query) if request.body is None else (request.query, request.body)
        return call_http(self.server.port, "POST", request.path, query, form, (request.headers or {}) | headers)


@pytest.fixture
def site(write, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with stopped.server() as server, server.client(request_timeout_seconds=PATIENCE_S) as public:
        fill(public)
        with server.client(namespace=write.namespace, request_timeout_seconds=PATIENCE_S) as client:
            write.prepare(client)
            yield Site(server, client, write)


def rows(table, form):
    chosen = {name: each for name, each in table.items() if getattr(each, form)}
    return pytest.mark.parametrize("write", chosen.values(), ids=list(chosen))


@pytest.mark.sweep(4)
@rows(MISTAKES, "line")
def test_terminal_asks_before_a_mistake(site, write):
    declined = site.type("n\n")
    assert (declined.code, declined.err.count("[y/N]"), site.is_unchanged) == (1, 1, True), declined
    confirmed = site.type("y\n")
    assert (confirmed.code, confirmed.err.count("[y/N]")) == (0, 1 + (not write.has_effect)), confirmed
    assert site.is_unchanged != write.has_effect


@pytest.mark.sweep(4)
@rows(MISTAKES, "line")
def test_script_needs_force_for_a_mistake(site, write):
    refused = site.run("--json")
    assert (refused.code, site.is_unchanged) == (1, True), refused
    assert f'"code": "{write.code}"' in refused.out
    assert refused.err.endswith(f"repeat it with --force={write.code}\n")
    forced = site.run(f"--force={write.code}")
    assert (forced.code, "overrode" in forced.err) == (0, False), forced
    assert site.is_unchanged != write.has_effect


@pytest.mark.sweep(4)
@rows(MISTAKES, "line")
def test_force_without_codes_names_what_it_overrode(site, write):
    forced = site.run("--force", "--json")
    assert (forced.code, f"overrode the objection {write.code}: " in forced.err) == (0, True), forced
    assert {each["code"] for each in json.loads(forced.out)["overridden"]} == {write.code}
    assert site.is_unchanged != write.has_effect


@pytest.mark.sweep(12)
@rows(MISTAKES, "call")
def test_python_needs_the_code_of_a_mistake(site, write, caplog):
    with pytest.raises(nacos_core.Objected, match=rf'Nothing was written.*force=\["{write.code}"\]') as raised:
        write.call(site.client, force=["cuts-off"])
    assert {each.code for each in raised.value.objections} == {write.code}
    assert all(each.text and each.remedy for each in raised.value.objections)
    assert not OPTION.search(" ".join(map(str, (raised.value, *raised.value.objections))))
    assert site.is_unchanged
    change = write.call(site.client, force=raised.value.codes)
    assert site.is_unchanged != write.has_effect
    assert not OPTION.search(" ".join((change.note, *change.warnings, *map(str, change.meetings), caplog.text)))


@pytest.mark.sweep(4)
@rows(MISTAKES, "call")
def test_python_learns_what_it_overrode(site, write):
    change = write.call(site.client, force=True)
    assert {each.code for each in change.overridden} == {write.code}
    assert any(each.startswith(f"overrode the objection {write.code}: ") for each in change.warnings)


@pytest.mark.sweep(4)
@rows(MISTAKES, "request")
def test_route_needs_the_header_for_a_mistake(site, write):
    refused = site.post()
    assert (refused.status, refused.json["code"], site.is_unchanged) == (400, 20422, True), refused
    assert [each["code"] for each in refused.json["data"]["objections"]] == [write.code]
    assert refused.json["data"]["detail"].endswith(f"(parameter force={write.code})")
    assert site.post(**{"Nacos-Force": write.code}).status in (200, 202)
    assert site.is_unchanged != write.has_effect


@pytest.mark.sweep(4)
@rows(ORDINARY, "line")
def test_terminal_makes_ordinary_write_without_a_question(site):
    printed = site.type("")
    assert (printed.code, "[y/N]" in printed.err, site.is_unchanged) == (0, False, False), printed


@pytest.mark.sweep(12)
@rows(ORDINARY, "call")
def test_python_makes_ordinary_write(site, write):
    write.call(site.client)
    assert not site.is_unchanged


@pytest.mark.sweep(4)
@rows(ORDINARY, "request")
def test_route_makes_ordinary_write(site):
    answer = site.post()
    assert (answer.status in (200, 202), site.is_unchanged) == (True, False), answer
