"""The client against real nodes, under trio and under asyncio."""

import random
from collections import Counter
from functools import partial
from pathlib import Path
from typing import Any

import anyio
import httpx
import msgspec
import pytest

import nacos_core
from nacos_core import limits
from nacos_core.client import AccessDenied, Client, Instance, ServerRefused, Unreachable, open_client
from nacos_core.client.login import Login, _LoggedIn
from nacos_core.client.servers import ServerAddress, parse_servers
from nacos_core.errors import AlreadyExists, CasMismatch, SettingsError
from support.client_runs import addresses, eventually, next_state, run, until
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire.client import call_http

# --- configuration


def test_config_is_readable_until_removed(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url, namespace="dev") as client:
            assert await client.config.get("app.yaml") is None
            md5 = await client.config.publish("app.yaml", "grüß: dich", type="yaml", tags="a,b")
            config = await client.config.get("app.yaml")
            assert config is not None
            assert (config.content, config.type, config.md5) == ("grüß: dich", "yaml", md5)
            assert (config.namespace, config.group, config.is_stale) == ("dev", "DEFAULT_GROUP", False)
            async with open_client(node.url) as other:
                assert await other.config.get("app.yaml") is None, "another namespace"
            await client.config.remove("app.yaml")
            assert await client.config.get("app.yaml") is None
            await client.config.remove("app.yaml")

    run(backend, work)


def test_large_content_is_published_and_read(node: NodeThread) -> None:
    async def work() -> None:
        content = "0123456789abcdef" * 128 * 1024
        async with open_client(node.url) as client:
            await client.config.publish("large", content)
            config = await client.config.get("large")
            assert config is not None
            assert config.content == content

    run("trio", work)


def test_request_above_size_limit_is_refused_without_retry(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url, request_timeout_seconds=60) as client:
            with anyio.fail_after(PATIENCE_S), pytest.raises(ServerRefused, match="larger than the limit"):
                await client.config.publish("a", "x" * 11 * 1024 * 1024)
            with anyio.fail_after(PATIENCE_S), pytest.raises(ServerRefused, match="larger than the limit"):
                await client.naming.register("s", "10.0.0.1", 80, metadata={"a": "x" * 11 * 1024 * 1024})
            await client.config.publish("a", "1")

    run("trio", work)


def test_publish_with_outdated_cas_md5_is_refused(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            first = await client.config.publish("a", "1")
            second = await client.config.publish("a", "2", cas_md5=first)
            assert second != first
            with pytest.raises(CasMismatch):
                await client.config.publish("a", "3", cas_md5=first)
            config = await client.config.get("a")
            assert config is not None
            assert config.content == "2"

    run(backend, work)


def test_create_only_refuses_existing_config(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.config.publish("a", "1", create_only=True)
            with pytest.raises(AlreadyExists):
                await client.config.publish("a", "2", create_only=True)
            config = await client.config.get("a")
            assert config is not None
            assert config.content == "1"
            await client.config.remove("a")
            await client.config.publish("a", "3", create_only=True)
            with pytest.raises(SettingsError, match="cannot be combined"):
                await client.config.publish("a", "4", create_only=True, cas_md5=config.md5)

    run(backend, work)


def test_publish_stores_all_attributes(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client, httpx.AsyncClient(base_url=node.url, timeout=PATIENCE_S) as http:
            more = {"description": "what for", "application": "shop", "tags": "a,b", "encrypted_data_key": "key"}
            await client.config.publish("a", "1", type="yaml", **more)
            config = await client.config.get("a")
            assert config is not None
            assert (config.type, config.encrypted_data_key) == ("yaml", "key")
            query = {"dataId": "a", "groupName": "DEFAULT_GROUP"}
            shown = (await http.get("/nacos/v3/admin/cs/config", params=query)).json()["data"]
            names = ("type", "desc", "appName", "configTags", "encryptedDataKey")
            assert [shown[name] for name in names] == ["yaml", "what for", "shop", "a,b", "key"]

    run("trio", work)


@pytest.mark.thorough
def test_watch_reports_each_change(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with (
            open_client(node.url) as client,
            open_client(node.url) as other,
            client.config.watch("a") as states,
        ):
            assert await next_state(states) is None
            for content in ("1", "2", "3"):
                await other.config.publish("a", content)
                assert (await next_state(states)).content == content
            await other.config.remove("a")
            assert await next_state(states) is None
            await other.config.publish("b", "1")
            with pytest.raises(TimeoutError):
                await next_state(states, 0.3)

    run(backend, work)


def test_two_watches_of_one_config_get_each_change(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.config.publish("a", "1")
            async with client.config.watch("a") as first:
                async with client.config.watch("a") as second:
                    assert [(await next_state(each)).content for each in (first, second)] == ["1", "1"]
                    await client.config.publish("a", "2")
                    assert [(await next_state(each)).content for each in (first, second)] == ["2", "2"]
                await client.config.publish("a", "3")
                assert (await next_state(first)).content == "3"

    run("trio", work)


# --- naming


@pytest.mark.thorough
def test_instances_are_listed_until_client_closes(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as watcher:
            async with open_client(node.url) as client:
                await client.naming.register("orders", "10.0.0.1", 80, weight=2.5, metadata={"zone": "a"})
                await client.naming.register("orders", "10.0.0.2", 80, cluster="c2")
                found = await watcher.naming.list("orders")
                assert addresses(found) == ["10.0.0.1:80", "10.0.0.2:80"]
                (first,) = [each for each in found.hosts if each.ip == "10.0.0.1"]
                assert (first.weight, first.metadata, first.cluster) == (2.5, {"zone": "a"}, "DEFAULT")
                assert addresses(await watcher.naming.list("orders", clusters="c2")) == ["10.0.0.2:80"]
                page = await watcher.naming.services()
                assert (page.count, page.names) == (1, ["orders"])
                await client.naming.deregister("orders", "10.0.0.1", 80)
                assert addresses(await watcher.naming.list("orders")) == ["10.0.0.2:80"]

            async def is_empty() -> bool:
                return not (await watcher.naming.list("orders")).hosts

            await eventually(is_empty)

    run(backend, work)


def test_register_batch_registers_all_instances(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.naming.register_batch("s", [Instance(ip="10.0.0.1", port=port) for port in (1, 2, 3)])
            assert addresses(await client.naming.list("s")) == ["10.0.0.1:1", "10.0.0.1:2", "10.0.0.1:3"]
            await client.naming.deregister("s", "10.0.0.1", 2)
            assert addresses(await client.naming.list("s")) == ["10.0.0.1:1", "10.0.0.1:3"]

    run("trio", work)


@pytest.mark.thorough
def test_persistent_instance_stays_after_client_closes(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.naming.register("db", "10.0.0.1", 5432, ephemeral=False)
        async with open_client(node.url) as client:
            (instance,) = (await client.naming.list("db")).hosts
            assert not instance.ephemeral
            await client.naming.deregister("db", "10.0.0.1", 5432, ephemeral=False)
            assert (await client.naming.list("db")).hosts == ()

    run(backend, work)


@pytest.mark.thorough
def test_subscription_reports_each_change(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with (
            open_client(node.url) as client,
            open_client(node.url) as other,
            client.naming.subscribe("s") as states,
        ):
            assert (await next_state(states)).hosts == ()
            await other.naming.register("s", "10.0.0.1", 80)
            assert addresses(await next_state(states)) == ["10.0.0.1:80"]
            await other.naming.deregister("s", "10.0.0.1", 80)
            assert (await next_state(states)).hosts == ()

    run(backend, work)


def test_outdated_push_is_ignored(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client, client.naming.subscribe("s") as states:
            first = await next_state(states)
            for port, later_ms, known in ((1, 2, 1), (2, 1, 1), (3, 3, 3)):
                hosts, last_ref_time = (Instance(ip="10.0.0.1", port=port),), first.last_ref_time + later_ms
                pushed = msgspec.structs.replace(first, hosts=hosts, last_ref_time=last_ref_time)
                client.naming.pushed(msgspec.json.encode({"serviceInfo": pushed}))
                one = await client.naming.select_one("s")
                assert one is not None
                assert one.port == known
            assert addresses(await next_state(states)) == ["10.0.0.1:3"]

    run(backend, work)


def test_select_one_uses_weights_of_usable_instances(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url, chance=random.Random(7)) as client:
            assert await client.naming.select_one("s") is None
            instances = [
                Instance(ip="10.0.0.1", port=1, weight=1),
                Instance(ip="10.0.0.1", port=2, weight=3),
                Instance(ip="10.0.0.1", port=3, weight=0),
                Instance(ip="10.0.0.1", port=4, weight=100, healthy=False),
                Instance(ip="10.0.0.1", port=5, weight=100, enabled=False),
            ]
            await client.naming.register_batch("s", instances)
            async with client.naming.subscribe("s") as states:
                await until(states, lambda service: len(service.hosts) == 4)
                chosen = [await client.naming.select_one("s") for _ in range(1000)]
            ports = Counter(instance.port for instance in chosen if instance is not None)
            assert set(ports) == {1, 2}
            assert 700 < ports[2] < 800
            again = await client.naming.select_one("s")
            assert again is not None
            assert again.port in (1, 2), "works without a subscription"
            await client.naming.register("drained", "10.0.0.1", 1, weight=0)
            assert await client.naming.select_one("drained") is None

    run("trio", work)


# --- cache


@pytest.mark.sweep(1)
@pytest.mark.thorough
@pytest.mark.usefixtures("skipped_waits")
def test_cache_is_used_while_no_server_answers(backend: str, node: NodeThread, tmp_path: Path) -> None:
    cache = tmp_path / "cache"

    async def fill() -> None:
        async with open_client(node.url, cache=cache) as client:
            await client.config.publish("a/odd".replace("/", ":"), "kept")
            await client.config.get("a:odd")
            await client.config.publish("removed", "x")
            await client.config.get("removed")
            await client.config.remove("removed")
            assert await client.config.get("removed") is None
            async with client.naming.subscribe("s") as states:
                await until(states, lambda service: len(service.hosts) == 2)
            await client.naming.list("s")

    async def read() -> None:
        async with open_client(node.url, cache=cache) as client:
            config = await client.config.get("a:odd")
            assert config is not None
            assert (config.content, config.is_stale) == ("kept", True)
            service = await client.naming.list("s")
            assert (addresses(service), service.is_stale) == (["10.0.0.1:80", "10.0.0.2:80"], True)
            assert addresses(await client.naming.list("s", clusters="c2")) == ["10.0.0.2:80"]
            assert addresses(await client.naming.list("s", healthy_only=True)) == ["10.0.0.1:80"]
            assert (await client.naming.select_one("s")) is not None
            for absent in ("removed", "never"):
                with pytest.raises(Unreachable):
                    await client.config.get(absent)
            async with client.config.watch("a:odd") as configs, client.naming.subscribe("s") as services:
                assert (await next_state(configs)).is_stale
                assert (await next_state(services)).is_stale
                await anyio.to_thread.run_sync(node.start)
                fresh = await until(configs, lambda config: not config.is_stale)
                assert fresh.content == "kept"
                kept = await until(services, lambda service: not service.is_stale)
                assert addresses(kept) == ["10.0.0.1:80", "10.0.0.2:80"]

    # Instances of the client would disappear with it.
    for number, more in ((1, {}), (2, {"clusterName": "c2", "healthy": "false"})):
        form = {"serviceName": "s", "ip": f"10.0.0.{number}", "port": "80"} | more
        assert call_http(node.port, "POST", "/nacos/v1/ns/instance", form=form).text == "ok"
    run(backend, fill)
    node.stop()
    run(backend, read)


@pytest.mark.usefixtures("skipped_waits")
def test_damaged_cache_is_ignored(node: NodeThread, tmp_path: Path) -> None:
    cache = tmp_path / "cache"

    async def fill() -> None:
        async with open_client(node.url, cache=cache) as client:
            await client.config.publish("a", "1")
            await client.config.get("a")

    async def read() -> None:
        async with open_client(node.url, cache=cache) as client:
            with pytest.raises(Unreachable):
                await client.config.get("a")

    run("trio", fill)
    node.stop()
    (file,) = cache.glob("*/config/*")
    whole = file.read_bytes()
    of_another = whole.replace(b'"DEFAULT_GROUP","a"]', b'"DEFAULT_GROUP","b"]')
    assert of_another != whole
    for damaged in (whole[: len(whole) // 2], b"", b'{"key":1}', b"\xff\xfe", of_another):
        file.write_bytes(damaged)
        run("trio", read)


# --- login


@pytest.mark.thorough
def test_client_logs_in_again_after_refused_token(backend: str, tmp_path: Path) -> None:
    async def work(node: NodeThread) -> None:
        async with open_client(
            node.url, username="nacos", password="a secret of tests", request_timeout_seconds=2 * PATIENCE_S
        ) as client:
            await client.config.publish("a", "1")
            assert client._session._login is not None
            tokens = client._session._login._tokens
            (server,) = tokens
            _, fetched_at, renew_at = tokens[server]
            tokens[server] = ("not.a.token", fetched_at - 10, renew_at)
            config = await client.config.get("a")
            assert config is not None
            assert config.content == "1"
            tokens[server] = ("not.a.token", fetched_at, anyio.current_time() - 1)
            assert await client.config.get("a") is not None, "an expired token is renewed"
        async with open_client(node.url) as client:
            with pytest.raises(AccessDenied):
                await client.config.get("a")
        async with open_client(
            node.url, username="nacos", password="wrong", request_timeout_seconds=2 * PATIENCE_S
        ) as client:
            with pytest.raises(AccessDenied, match="password"):
                await client.config.get("a")

    with NodeThread(tmp_path / "node", admin_password="a secret of tests") as node:
        run(backend, work, node)


# --- bad input


@pytest.mark.parametrize("content", [{"a": 1}, None, b"\xff"])
def test_publish_refuses_content_that_is_not_text(node: NodeThread, content: Any) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            with pytest.raises(SettingsError, match=r"content (must be str|is not UTF-8)"):
                await client.config.publish("a", content)
            assert await client.config.get("a") is None

    run("trio", work)


def test_publish_accepts_utf8_bytes(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.config.publish("a", "grüß dich".encode())
            config = await client.config.get("a")
            assert config is not None
            assert (config.text, config.content) == ("grüß dich", "grüß dich")

    run("trio", work)


def test_login_has_its_own_time_limit(monkeypatch: pytest.MonkeyPatch, client_clock, tmp_path: Path) -> None:
    fetch = Login.fetch

    async def fetch_slowly(login: Login, server: ServerAddress) -> _LoggedIn:
        client_clock.skip(limits.CLIENT_CONNECT_SECONDS + 1)
        return await fetch(login, server)

    monkeypatch.setattr(Login, "fetch", fetch_slowly)
    user = {"username": "nacos", "password": "a secret of tests"}
    with (
        NodeThread(tmp_path / "node", admin_password=user["password"]) as node,
        nacos_core.connect(node.url, request_timeout_seconds=PATIENCE_S, **user) as client,
    ):
        assert client.config.get("a") is None


def test_login_names_silent_server(backend: str) -> None:
    async def work() -> None:
        async with await anyio.create_tcp_listener(local_host="127.0.0.1") as silent:
            (server,) = parse_servers(f"127.0.0.1:{silent.extra(anyio.abc.SocketAttribute.local_port)}")
            with pytest.raises(Unreachable) as refused:
                await Login("nacos", "a secret of tests", timeout_seconds=0.01).token(server)
            assert str(refused.value) == f"{server}: login: no response in time"

    run(backend, work)


async def test_token_is_renewed_before_it_expires(monkeypatch: pytest.MonkeyPatch) -> None:
    given = []

    async def fetch(login: Login, server: ServerAddress) -> _LoggedIn:
        given.append(f"{server}: {len(given)}")
        return _LoggedIn(access_token=given[-1], token_ttl=100)

    clock_seconds = [0.0]
    monkeypatch.setattr(Login, "fetch", fetch)
    monkeypatch.setattr(anyio, "current_time", lambda: clock_seconds[0])
    login = Login("nacos", "a secret of tests")
    one, other = parse_servers("one:1,other:1")
    tokens = []
    for clock_seconds[0] in (0.0, 89.0, 91.0, 180.0, 182.0):
        tokens.append(await login.token(one))
    assert [given.index(token) for token in tokens] == [0, 0, 1, 1, 2]
    assert await login.token(other) not in tokens, "each server issues its own token"


def test_invalid_request_raises_server_message(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            for request in (
                partial(client.config.publish, "a b", "1"),
                partial(client.config.publish, "a", ""),
                partial(client.naming.register, "s", "10.0.0.1", 80, cluster="no such/name"),
                partial(client.naming.register, "s", "10.0.0.1", 80, weight=-1.0),
            ):
                with pytest.raises(ServerRefused) as refused:
                    await request()
                assert str(refused.value)
            await client.naming.register("s", "10.0.0.1", 80)
            assert addresses(await client.naming.list("s")) == ["10.0.0.1:80"], "refused instances are not sent again"

    run(backend, work)


def test_parse_servers() -> None:
    found = parse_servers("http://a:1, b,c:65,[::1]:8848/nacos")
    assert [str(each) for each in found] == ["http://a:1", "http://b:8848", "http://c:65", "http://[::1]:8848"]
    assert [each.grpc_port for each in found] == [1001, 9848, 1065, 9848]
    (secure,) = parse_servers("https://a/nacos")
    assert (str(secure), secure.grpc_port, secure.is_secure) == ("https://a:8848", 9848, True)
    for wrong in ("", " , ", "https://", "ftp://a", "a:0", "a:70000", "a:65000", "a:b", "http://", "a/../b", "a?b=c"):
        with pytest.raises(SettingsError):
            parse_servers(wrong)


def test_open_client_refuses_invalid_arguments(backend: str) -> None:
    async def work(**arguments: Any) -> None:
        async with open_client("a:1", **arguments):
            raise AssertionError("opened")

    for arguments in ({"username": "nacos"}, {"password": "x"}, {"request_timeout_seconds": 0.0}):
        with pytest.raises(SettingsError):
            run(backend, partial(work, **arguments))


def test_register_refuses_port_of_wrong_type(node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            port_as_text: Any = "80"
            for ephemeral in (True, False):
                with pytest.raises(SettingsError, match=r"Expected `int`, got `str` - at `\$.port`"):
                    await client.naming.register("s", "10.0.0.1", port_as_text, ephemeral=ephemeral)
            await client.naming.register("s", "10.0.0.1", 80, weight=2)

    run("trio", work)


def test_error_in_client_block_is_not_wrapped(backend: str, node: NodeThread) -> None:
    async def work() -> None:
        async with open_client(node.url) as client:
            await client.config.get("a")
            raise LookupError("error of the caller")

    with pytest.raises(LookupError, match="error of the caller"):
        run(backend, work)


def test_open_client_is_public(node: NodeThread) -> None:
    async def work() -> Client:
        async with nacos_core.open_client(node.url) as client:
            return client

    assert isinstance(run("trio", work), nacos_core.Client)
