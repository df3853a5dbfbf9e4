"""Commands about many configurations send a few requests, not one for each."""

from collections.abc import Iterator

import pytest

from nacos_core import ConfigRefused, ServerRefused, connect
from nacos_core.client.administration import contents
from nacos_core.features.config.api import contents as contents_api
from nacos_core.features.config.tasks import verdicts
from support import stopped
from support.migration_sides import treat_as_nacos
from support.node_thread import NodeThread

COUNT = 60


@pytest.fixture
def server() -> Iterator:
    with stopped.server() as server:
        for namespace in ("staging", "prod"):
            with connect(server.url, namespace=namespace) as client:
                client.namespaces.create(namespace)
                for number in range(COUNT):
                    server.config.publish(f"{number:02}.yaml", f"port: {number}\n", namespace=namespace)
        yield server


def compare(server) -> tuple[list[str], int]:
    with connect(server.url, namespace="prod") as client:
        before = len(server.requests)
        return [each.data_id for each in client.config.compare(source="staging")], len(server.requests) - before


def test_compare_reads_only_what_the_listed_digests_leave_open(server) -> None:
    server.config.publish("07.yaml", "port: 1\n", namespace="prod")
    server.config.publish("08.yaml", "port: 8 # the same\n", namespace="prod")
    different, requests_count = compare(server)
    assert (different, requests_count < 20) == (["07.yaml"], True)


def test_compare_tells_a_template_from_the_same_plain_text(server) -> None:
    for namespace, is_template in (("staging", True), ("prod", False)):
        with connect(server.url, namespace=namespace) as client:
            client.values.set("host", "db")
            client.config.set("both.yaml", "host: ${{ host }}\n", values=True)
            client.config.set("one.yaml", "host: ${{ host }}\n", values=is_template)
    assert compare(server)[0] == ["one.yaml"]


def test_compare_finds_each_of_many_differences(server) -> None:
    for number in range(30):
        server.config.publish(f"{number:02}.yaml", "port: -1\n", namespace="prod")
    assert compare(server)[0] == [f"{number:02}.yaml" for number in range(30)]


@pytest.mark.parametrize("skips", [False, True], ids=["whole pages", "a page skips a row"])
def test_plan_reads_pages_and_what_they_lack(server, tmp_path, monkeypatch, skips: bool) -> None:
    read_pages = contents.read_pages

    async def read_with_gap(*arguments, **filters):
        async for configs, rest_count in read_pages(*arguments, **filters):
            yield {name: each for name, each in configs.items() if name[1] != "08.yaml"}, rest_count

    if skips:
        monkeypatch.setattr(contents, "read_pages", read_with_gap)
    (folder := tmp_path / "namespaces/prod/configs").mkdir(parents=True)
    for number in range(COUNT):
        (folder / f"{number:02}.yaml").write_text(f"port: {1 if number == 7 else number}\n")
    with connect(server.url, namespace="prod") as client:
        before = len(server.requests)
        plan = client.config.plan(tmp_path)
    assert [(each.data_id, each.action) for each in plan.changes] == [("07.yaml", "change")]
    assert len(server.requests) - before < 25


def test_apply_to_nacos_trusts_listed_digests_and_notices_a_later_change(server, tmp_path, monkeypatch) -> None:
    treat_as_nacos(monkeypatch, server.url)
    (folder := tmp_path / "namespaces/prod/configs").mkdir(parents=True)
    for number in range(COUNT):
        (folder / f"{number:02}.yaml").write_text(f"port: {1 if number == 7 else number}\n")

    def change_another(_) -> bool:
        server.config.publish("09.yaml", "port: 1\n", namespace="prod")
        return True

    with connect(server.url, namespace="prod") as client:
        before = len(server.requests)
        assert [each.data_id for each in client.config.plan(tmp_path).changes] == ["07.yaml"]
        assert len(server.requests) - before < 25
        with pytest.raises(ConfigRefused, match=r"changed since it was read: prod/DEFAULT_GROUP/09\.yaml"):
            client.config.apply(tmp_path, confirm=change_another, force=True)
        client.config.apply(tmp_path, force=True)
        assert not client.config.plan(tmp_path).changes


def test_revealing_export_is_audited_in_pages(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(contents_api, "_SEARCHED_PAGE_BYTES", 300)
    noted: list[str] = []
    monkeypatch.setattr(contents_api, "note_reveal", lambda call, key, detail: noted.append(key[2] + detail))
    with stopped.server() as server, connect(server.url) as client:
        for number in range(COUNT):
            server.config.publish(f"{number:02}.yaml", f"{'port' if number % 9 else 'password'}: hunter{number}\n")
        before = len(server.requests)
        client.config.export_folder(tmp_path, reveal=True)
        assert len(server.requests) - before < 25
    assert sorted(noted) == [f"{number:02}.yaml" for number in range(0, COUNT, 9)]


def test_apply_checks_each_content_once_on_the_node(tmp_path, monkeypatch) -> None:
    checked: list[bytes] = []
    remember = verdicts.Verdicts._remember
    monkeypatch.setattr(verdicts.Verdicts, "_remember", lambda *it: checked.append(it[2].content) or remember(*it))
    (folder := tmp_path / "git/configs").mkdir(parents=True)
    for number in range(COUNT):
        (folder / f"{number:02}.yaml").write_text(f"port: {number}\n")
    with (
        NodeThread(tmp_path / "data", "--config-validation", "error") as node,
        connect(f"127.0.0.1:{node.port}", request_timeout_seconds=60) as client,
    ):
        client.config.apply(folder.parent)
        assert (len(checked), client.config.get("07.yaml").content) == (COUNT, "port: 7\n")
        for attributes in ({"type": "json"}, {"type": "yaml", "schema": '{"required": ["host"]}'}):
            for _ in range(2):  # a verdict counts for no other type or schema, and a refusal stays one
                with pytest.raises(ServerRefused, match=r"not json|its schema"):
                    client.config.publish("other", "port: 7\n", **attributes)
