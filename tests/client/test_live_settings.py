"""Typed settings that reload, against a server for tests."""

import enum
import logging
import os
import queue
import sys
import uuid
from dataclasses import dataclass, field
from pathlib import Path

import anyio
import msgspec
import pydantic
import pytest
from pydantic_settings import BaseSettings

import nacos_core
import nacos_core.testing
from nacos_core import InvalidSettings, SettingsError
from nacos_core.client import environment
from nacos_core.formats.binding import documents
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import Unbindable
from nacos_core.integrations.pydantic import ConfigSource
from support import stopped
from support.patience import PATIENCE_S, wait_until
from support.ports import cut_off, free_ports
from support.settings import build, refuse


@dataclass
class Database:
    pool: int = 1
    hosts: list[str] = field(default_factory=list)


@dataclass
class Orders:
    fee: int
    is_open: bool = False
    db: Database = field(default_factory=Database)

    def __post_init__(self) -> None:
        assert self.fee >= 0


class OrdersStruct(msgspec.Struct):
    fee: int


class OrdersModel(pydantic.BaseModel):
    fee: int


class OrdersFromEnvironment(BaseSettings):
    fee: int


class Events(queue.Queue):
    def next(self):
        return self.get(timeout=PATIENCE_S)

    @property
    def callbacks(self) -> dict:
        return {"on_change": self.put, "on_error": self.put}


@pytest.fixture
def server():
    with stopped.server() as running:
        yield running


@pytest.fixture
def client(server):
    with nacos_core.connect(server.address) as opened:
        yield opened


@pytest.mark.sweep(1)
@pytest.mark.parametrize("schema", [Orders, OrdersStruct, OrdersModel, OrdersFromEnvironment])
def test_invalid_content_keeps_the_last_value_and_reloading_goes_on(server, client, schema, caplog) -> None:
    events = Events()
    server.config.publish("orders.yaml", "fee: 1")
    settings = client.config.live("orders.yaml", schema, **events.callbacks)
    assert isinstance(settings.value, schema)
    for content in ("fee: s3cret", "fee: [s3cret", "- s3cret", "other: s3cret", "fee: 2\nfee: 3", None):
        server.config.remove("orders.yaml") if content is None else server.config.publish("orders.yaml", content)
        error = events.next()
        assert isinstance(error, InvalidSettings)
        assert (settings.value.fee, settings.error) == (1, error)
    assert caplog.text.count("invalid settings in orders.yaml") == 6
    assert "s3cret" not in caplog.text
    server.config.publish("orders.yaml", "fee: 2")
    assert events.next() is settings.value
    assert (settings.value.fee, settings.error) == (2, None)


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.YML", "\ufefffee: 2\r\nis_open: true\r\ndb: {pool: 3, hosts: [x, é😀]}\r\n"),
        ("a.json", '\ufeff{"fee": 2, "is_open": true, "db": {"pool": 3, "hosts": ["x", "é😀"]}}'),
        ("a.toml", 'fee = 2\r\nis_open = true\r\n[db]\r\npool = 3\r\nhosts = ["x", "é😀"]'),
        (
            "a.properties",
            "# c\rfee = 2 \ris_open:true\ndb.pool \\\n  3\ndb.hosts[1]=\\u00e9\\ud83d\\ude00\ndb.hosts[0]=x",
        ),
    ],
)
def test_all_formats_give_the_same_settings(server, client, name, content) -> None:
    server.config.publish(name, content)
    assert client.config.live(name, Orders).value == Orders(2, True, Database(3, ["x", "é😀"]))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("format", "content"),
    [
        (
            "yaml",
            "a: &a [x, x]\n"
            + "".join(
                f"k{n}: &k{n} [*{'a' if n == 0 else f'k{n - 1}'}, *a, *{'a' if n == 0 else f'k{n - 1}'}]\n"
                for n in range(40)
            ),
        ),
        ("yaml", "a: &a [*a]"),
        ("yaml", "a: !!python/object/apply:os.getpid []"),
        ("yaml", "a: \x00"),
        ("yaml", "[" * 5000),
        ("json", "[" * 100_000),
        ("json", '{"a": NaN}'),
        ("json", '{"a": ' + "9" * 5000 + "}"),
        ("toml", "a = 1\na = 2"),
    ],
    ids=lambda value: value[:12].encode("unicode_escape").decode(),
)
def test_unusable_content_is_an_error_of_one_type(format, content) -> None:
    with pytest.raises(Unbindable):
        documents.parse(content, format, Budget())


@pytest.mark.parametrize(
    ("content", "line"),
    [
        ("db:\n  pool: 50\nfee: 1\ndb:\n  hosts: []", 4),
        ("a:\n- b: {c: 1,\n    'c': 2}", 3),
        ("1: a\n0x1: b", 2),
        ("a:\n  <<: {b: 1,\n    b: 2}", 3),
    ],
)
def test_repeated_yaml_key_is_refused_with_its_line(content, line) -> None:
    with pytest.raises(Unbindable, match=rf"is repeated, at line {line},"):
        documents.parse(content, "yaml", Budget())


def test_merged_yaml_key_may_be_overridden() -> None:
    content = "a: {b: &b {<<: &x {c: 1, d: 1}, c: 2}}\ne: {<<: *b, <<: *x, d: 3, =: 4}"
    assert build({"a.yaml": content}, dict)["e"].items() >= {"d": 3, "=": 4}.items()


@pytest.mark.parametrize(
    ("format", "content"),
    [("toml", "[s3cret]\n[s3cret]"), ("yaml", "s3cret: 1\ns3cret: 2"), ("yaml", "a: !!bool s3cret")],
)
def test_syntax_error_quotes_nothing(format, content) -> None:
    with pytest.raises(Unbindable) as caught:
        documents.parse(content, format, Budget())
    assert "s3cret" not in str(caught.value)


def test_error_of_the_class_quotes_no_value() -> None:
    class Strict(msgspec.Struct, forbid_unknown_fields=True):
        pass

    class Model(pydantic.BaseModel, extra="forbid"):
        token: uuid.UUID

    for schema in (Strict, Model):
        assert "Z" not in refuse({"a.yaml": "{password:ZZZ, token: ZZZ}"}, schema)


def test_paths_and_enums_are_converted_without_quoting_a_wrong_value() -> None:
    @dataclass
    class Local:
        folder: Path
        mode: enum.Enum("Mode", {"FAST": "fast"})

    assert build({"a.yaml": "{folder: /a, mode: fast}"}, Local).folder == Path("/a")
    assert refuse({"a.yaml": "{folder: /a, mode: s3cret}"}, Local).endswith(": Invalid value - at `$.mode`")


def test_layers_are_merged_and_each_of_them_reloads(server, client, caplog) -> None:
    events = Events()
    server.config.publish("base", '{"shop": {"fee": 1, "db": {"pool": 2, "hosts": ["a"]}}}', group="G", type="json")
    server.config.publish("orders.yaml", "shop: {is-opem: true, db: {hosts: [b]}}")
    names = ["G/base", "orders.yaml", "local.properties"]
    settings = client.config.live(names, Orders, optional=["local.properties"], section="shop", **events.callbacks)
    assert settings.value == Orders(1, False, Database(2, ["b"]))
    assert "did you mean is_open?" in caplog.text
    server.config.publish("local.properties", "shop.fee=5")
    assert events.next().fee == 5
    server.config.publish("local.properties", "shop.fee=-1")
    assert "its class raises AssertionError" in str(events.next())
    server.config.remove("local.properties")
    assert events.next().fee == 1


def test_start_without_a_valid_content_raises(server, client) -> None:
    with pytest.raises(
        nacos_core.NotFound, match=r"no configuration a\.yaml in the group DEFAULT_GROUP of the namespace public$"
    ):
        client.config.live("a.yaml", Database)
    assert client.config.live("a.yaml", Database, optional=True).value == Database()
    server.config.publish("b", "pool: 2")
    with pytest.raises(InvalidSettings, match="format is unknown"):
        client.config.live("b", Database)
    assert client.config.live("b", Database, format="yaml").value.pool == 2
    for arguments in ({"schema": int}, {"data_ids": []}, {"format": "xml"}, {"optional": ["c"]}):
        with pytest.raises(SettingsError):
            client.config.live(**{"data_ids": "b", "schema": Database, **arguments})


def test_restart_gets_the_last_valid_value_from_the_cache(tmp_path) -> None:
    def start(address: str, **callbacks):
        client = nacos_core.connect(address, cache=tmp_path)
        return client, client.config.live(["a.yaml", "b.yaml"], Orders, optional=["b.yaml"], **callbacks)

    (port,) = free_ports(1)
    with stopped.server(seeds={"configs": {"a.yaml": "fee: 1"}}, port=port) as server:
        address = server.address
        start(address)[0].close()
        for spoil in (lambda: server.config.publish("a.yaml", "fee: x"), lambda: server.config.remove("a.yaml")):
            spoil()
            client, settings = start(address)
            client.close()
            assert settings.value.fee == 1
            assert settings.error is not None
    events = Events()
    client, settings = start(address, **events.callbacks)
    assert (settings.value.fee, settings.error) == (1, None)
    with client, stopped.server(seeds={"configs": {"a.yaml": "fee: 2"}}, port=port):
        assert events.next().fee == 2


def test_callback_may_use_the_client_and_may_fail(server, client, caplog) -> None:
    events = Events()

    def on_change(value: Orders) -> None:
        events.put(client.config.get("a.yaml").text)
        raise LookupError

    server.config.publish("a.yaml", "fee: 1")
    closed = client.config.live("a.yaml", Orders)
    client.config.live("a.yaml", Orders, on_change=on_change)
    closed.close()
    for content in ("fee: 2", "fee: 3"):
        server.config.publish("a.yaml", content)
        assert events.next() == content
    assert closed.value.fee == 1
    assert any(each.levelno == logging.ERROR and "on_change raised" in each.message for each in caplog.records)


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.thorough
def test_forked_worker_reloads_without_calling_the_client(server, client) -> None:
    events = Events()
    server.config.publish("a.yaml", "fee: 1")
    settings = client.config.live("a.yaml", Orders, on_change=lambda value: events.put(value))
    child = os.fork()
    if child == 0:
        code = 1
        try:
            code = 0 if events.next().fee == settings.value.fee == 2 else 1
        finally:
            os._exit(code)
    server.config.publish("a.yaml", "fee: 2")
    assert events.next().fee == 2
    assert os.waitpid(child, 0)[1] == 0


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
@pytest.mark.thorough
def test_asynchronous_client_awaits_its_callback(server, backend) -> None:
    async def main() -> int:
        changed = anyio.Event()

        async def on_change(value: Orders) -> None:
            changed.set()

        async with nacos_core.open_client(server.address) as client:
            await client.config.publish("a.yaml", "fee: 1")
            settings = await client.config.live("a.yaml", Orders, on_change=on_change)
            await client.config.publish("a.yaml", "fee: 2")
            with anyio.fail_after(PATIENCE_S):
                await changed.wait()
            return settings.value.fee

    assert anyio.run(main, backend=backend) == 2


def test_source_for_pydantic_settings_keeps_the_order_and_the_last_valid_values(server, client, monkeypatch) -> None:
    events = Events()

    class Settings(BaseSettings):
        fee: int
        currency: str

        @classmethod
        def settings_customise_sources(cls, settings_cls, init_settings, env_settings, **others):
            return init_settings, env_settings, ConfigSource(settings_cls, client, "a.yaml", **events.callbacks)

    monkeypatch.setenv("CURRENCY", "USD")
    server.config.publish("a.yaml", "fee: 1\ncurrency: EUR")
    assert Settings().model_dump() == {"fee": 1, "currency": "USD"}
    server.config.publish("a.yaml", "fee: x")
    assert "fee: Input should be a valid integer" in str(events.next())
    assert Settings().fee == 1
    server.config.publish("a.yaml", "fee: 2")
    assert events.next().fee == 2
    server.faults.refuse("config.get")
    assert Settings().fee == 2


def test_source_keeps_the_options_of_its_caller_and_takes_none(server, client, tmp_path, monkeypatch) -> None:
    class Settings(BaseSettings):
        token: str
        hosts: list[str] = pydantic.Field(validation_alias="SHOP_HOSTS")

        @classmethod
        def settings_customise_sources(cls, settings_cls, dotenv_settings, **others):
            return ConfigSource(settings_cls, client, "a.properties", spring=True, profiles="dev"), dotenv_settings

    for name in ("own", "other"):
        (tmp_path / name).write_text(f"TOKEN={name}")
    monkeypatch.setenv("FIRST_HOST", "a")
    content = "shop-hosts=x\n#---\nspring.config.activate.on-profile=dev\nSHOP_HOSTS=${FIRST_HOST},b\n"
    server.config.publish("a.properties", f"{content}_env_file={(tmp_path / 'other').as_posix()}")
    assert Settings(_env_file=tmp_path / "own").model_dump() == {"token": "own", "hosts": ["a", "b"]}


def test_reload_repeats_no_warning(server, client, caplog) -> None:
    events = Events()
    server.config.publish("a.yaml", "fee: ${NO_SUCH_FEE:1}\ncolour: red")
    assert client.config.live("a.yaml", Orders, spring=True, **events.callbacks).value.fee == 1
    server.config.publish("a.yaml", "fee: ${NO_SUCH_FEE:2}\ncolour: red\ndb.size: 1")
    assert events.next().fee == 2
    assert [caplog.text.count(each) for each in ("colour", "db.size")] == [1, 1]


def test_address_namespace_and_login_come_from_the_environment(monkeypatch) -> None:
    with stopped.server(auth=True) as server:
        server.config.publish("a", "1", namespace="dev")
        variables = {"NACOS_SERVER_ADDR": server.address, "NACOS_CORE_NAMESPACE": "dev", "NACOS_CORE_PASSWORD": "nacos"}
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        with nacos_core.connect() as client, nacos_core.connect(namespace="") as public:
            assert (client.config.get("a").text, public.namespace) == ("1", "public")


@pytest.mark.parametrize(
    ("given", "variables", "login"),
    [
        ((None, None), {"NACOS_USERNAME": "a", "NACOS_PASSWORD": "p"}, ("a", "p")),
        ((None, None), {"NACOS_CORE_USERNAME": "a", "NACOS_PASSWORD": "p"}, (None, None)),
        (("b", None), {"NACOS_USERNAME": "a", "NACOS_PASSWORD": "p"}, ("b", None)),
        (("b", None), {"NACOS_CORE_PASSWORD": "p"}, ("b", "p")),
        (("b", "q"), {"NACOS_USERNAME": "a", "NACOS_PASSWORD": "p"}, ("b", "q")),
        ((None, None), {"NACOS_USERNAME": "", "NACOS_PASSWORD": ""}, (None, None)),
    ],
)
def test_login_is_never_mixed_from_two_users(given, variables, login) -> None:
    assert environment.complete_login(*given, variables) == login


@pytest.mark.thorough
def test_refused_configuration_does_not_stop_the_others(server, client, caplog) -> None:
    first, second = (client.config.live(name, dict, optional=True) for name in ("a.yaml", "b.yaml"))
    with server.faults.refuse("config.get", name="a.yaml"):
        server.config.publish("a.yaml", "fee: 1")
        wait_until(lambda: any(each.levelno == logging.WARNING for each in caplog.records))
        server.config.publish("b.yaml", "fee: 2")
        wait_until(lambda: second.value)
    assert wait_until(lambda: first.value) == {"fee": 1}
    assert [each.levelno for each in caplog.records if "refused by a test" in each.message].count(logging.WARNING) == 1


def test_callback_that_exits_does_not_end_the_client(server, client, caplog) -> None:
    settings = client.config.live("a.yaml", dict, optional=True, on_change=lambda new: new["fee"] == 1 and sys.exit(1))
    server.config.publish("a.yaml", "fee: 1")
    wait_until(lambda: "SystemExit" in caplog.text)
    client.config.publish("a.yaml", "fee: 2")
    wait_until(lambda: settings.value == {"fee": 2})


def test_coroutine_callback_may_use_the_blocking_client(server) -> None:
    events = Events()

    async def note(value: object) -> None:
        events.put(client.config.get("a.yaml").text)

    client = nacos_core.connect(server.address)
    client.config.live("a.yaml", dict, optional=True, on_change=note)
    server.config.publish("a.yaml", "fee: 1")
    assert events.next() == "fee: 1"
    client.close()  # not in a block: after a deadlock it would never return


def test_values_that_cannot_be_compared_count_as_changed(server, client) -> None:
    class Weights(pydantic.BaseModel):
        def __eq__(self, other: object) -> bool:
            raise ValueError("the truth value of an array is ambiguous")

    events = Events()
    settings = client.config.live("a.yaml", Weights, optional=True, **events.callbacks)
    server.config.publish("a.yaml", "fee: 1")
    assert events.next() is settings.value


class PortsStruct(msgspec.Struct, rename="kebab"):
    open_ports: tuple[int, ...] | None
    title: list[str] | str


class PortsModel(pydantic.BaseModel):
    open_ports: tuple[int, ...] | None = pydantic.Field(alias="open-ports")
    title: list[str] | str


def test_commas_in_properties_separate_items_where_the_class_has_a_list(server, client) -> None:
    server.config.publish("a.properties", "fee=1\ndb.hosts=x, y\ns.open-ports=80,443\ns.title=a,b\ne.hosts=")
    assert client.config.live("a.properties", Orders).value.db.hosts == ["x", "y"]
    assert client.config.live("a.properties", Database, section="e").value.hosts == []
    for schema in (PortsStruct, PortsModel):
        value = client.config.live("a.properties", schema, section="s").value
        assert (value.open_ports, value.title) == ((80, 443), "a,b")


@pytest.mark.thorough
def test_start_from_the_cache_warns_and_survives_a_change_of_folder(tmp_path, monkeypatch, caplog) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "other").mkdir()
    with stopped.server() as server:
        server.config.publish("a.yaml", "fee: 1")
        with nacos_core.connect(server.address, cache="cache") as client:
            monkeypatch.chdir("other")
            client.config.live("a.yaml", Orders)
    with nacos_core.connect(**cut_off(server.address), cache=tmp_path / "cache") as client:
        assert client.config.live("a.yaml", Orders).value.fee == 1
    assert "starting with the cached settings a.yaml" in caplog.text


def test_versions_are_those_of_the_value_in_use(nacos_client: nacos_core.BlockingClient, caplog) -> None:
    def apply(value: dict) -> None:
        seen.append(settings.versions)
        assert value["pool"] < 3

    caplog.set_level("INFO", "nacos_core.client.live")
    publish, seen = nacos_client.config.publish, []
    first = publish("a.yaml", "pool: 1")
    settings = nacos_client.config.live(["a.yaml", "b.yaml"], dict, optional=True, on_change=apply)
    assert settings.versions == {"a.yaml": first}
    assert caplog.messages == [f"loaded the settings a.yaml ({first}), b.yaml (absent)"]
    second = publish("b.yaml", "pool: 2")
    wait_until(lambda: seen)
    publish("b.yaml", "pool: 3")
    wait_until(lambda: settings.error)
    assert settings.versions == seen[0] == {"a.yaml": first, "b.yaml": second} != seen[1]


def test_missing_configuration_is_named_with_the_group_that_has_it(nacos_client: nacos_core.BlockingClient) -> None:
    nacos_client.config.publish("other.yaml", "a: 1", group="BILLING")
    with pytest.raises(
        nacos_core.NotFound, match=r"other\.yaml in the group DEFAULT_GROUP of .*; it exists in .*BILLING"
    ):
        nacos_client.config.live("other.yaml", dict)
