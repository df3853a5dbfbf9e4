"""Beyond a budget, the client that holds the most is refused or closed, and the others are served."""

import pytest
import trio

from nacos_core._core import GrpcRequest, Hub
from nacos_core.server.connections.budgets import log_excesses, set_budgets
from support.hub_clients import World, open_world
from support.paths import ROOT
from support.wire import phrases

MIB = 1024 * 1024
GET = b"GET /nacos/v1/cs/configs?dataId=a&group=DEFAULT_GROUP HTTP/1.1\r\nHost: h\r\n\r\n"


def add(client, budget: str, name: str, count: int) -> dict:
    """Add items, and return the last answer."""
    if budget == "listeners":
        return client.call("ConfigBatchListenRequest", phrases.listen(*((f"{name}{n}", "") for n in range(count))))
    if budget == "instances":
        return client.call("BatchInstanceRequest", phrases.batch(name, [phrases.instance(n + 1) for n in range(count)]))
    return [client.call("SubscribeServiceRequest", phrases.subscribe(f"{name}{n}")) for n in range(count)][-1]


@pytest.mark.sweep(1)
@pytest.mark.parametrize("budget", ["listeners", "subscriptions", "instances"])
async def test_large_clients_are_refused_and_small_ones_served(autojump_clock, budget: str, caplog) -> None:
    world = World(**{budget: 800})
    first, *others = (world.connect(f"10.0.0.{number}") for number in range(4))
    assert add(first, budget, "a", 200)["success"]
    refused = add(first, budget, "b", 1)
    assert refused["errorCode"] == 503
    assert f"too many {budget}: the limit is 200 per connection" in refused["message"]
    assert add(first, budget, "a", 200)["success"], "clients repeat their requests"
    assert all(add(client, budget, "c", 200)["success"] for client in others)
    assert "the limit is 800 per node" in add(world.connect("10.0.0.8"), budget, "d", 101)["message"]
    assert add(world.connect(), budget, "e", 100)["success"]
    assert add(first, budget, "a", 200)["success"], "also while the node is beyond its budget"
    assert world.excesses() == {budget: (2, "10.0.0.8")}
    with trio.move_on_after(60):
        await log_excesses(world.hub)
    assert [message.endswith("address=10.0.0.8 count=2") for message in caplog.messages] == [True]

    for client in (first, others[0]):
        world.hub.connections.closed(client.id, 0)
    assert add(world.connect(), budget, "f", 150)["success"]


async def test_registrations_over_http_end_with_the_reserve(autojump_clock) -> None:
    connections = World(instances=2).hub.connections
    connection, statuses = connections.open("10.0.0.1", 1, grpc=False, now_ms=0), []
    for port in (*range(1, 8), 1):
        request = f"POST {phrases.V1_INSTANCE}?serviceName=s&ip=10.0.0.1&port={port} HTTP/1.1\r\nHost: h\r\n\r\n"
        connections.feed(connection, request.encode(), 0)
        statuses.append(int(connections.take_output(connection).split()[1]))
    assert statuses == [200] * 6 + [503, 200]


async def test_listener_with_an_impossible_name_takes_no_memory(autojump_clock) -> None:
    world = World()
    assert world.connect().call("ConfigBatchListenRequest", phrases.listen(("x" * 5000, ""), ("a", "")))["success"]
    assert world.hub.counts()["config_listeners"] == 1


@pytest.mark.thorough
async def test_frozen_subscribers_share_one_list(autojump_clock) -> None:
    async with open_world(output=8 * MIB) as world:
        for _ in range(20):
            client = world.connect()
            client.call("SubscribeServiceRequest", phrases.subscribe("orders"))
            client.reads = False
        for port in range(1, 20):
            world.register(*range(port, port + 4000))
            await trio.sleep(1)
        assert 3 * MIB < world.hub.connections.output_bytes() < 6 * MIB, "two lists of 1 MiB, and 128 KiB for each"
        assert world.excesses() == {}


async def test_client_that_reads_nothing_is_closed_before_a_larger_reader(autojump_clock) -> None:
    world = World(output=8 * MIB)
    world.publish(b"x" * 3 * MIB, "small")
    world.publish(b"x" * 6 * MIB, "large")
    frozen, reader = world.connect("10.0.0.7"), world.connect()
    frozen.reads = False
    frozen.call("ConfigQueryRequest", phrases.config("small"))
    await trio.sleep(2)
    assert len(reader.call("ConfigQueryRequest", phrases.config("large"))["content"]) == 6 * MIB
    assert (frozen.is_closed, reader.is_closed, world.excesses()) == (True, False, {"output": (1, "10.0.0.7")})
    assert world.hub.connections.output_bytes() == 0


async def test_largest_reader_is_closed_if_none_has_stalled(autojump_clock) -> None:
    world = World(output=8 * MIB)
    large, small = world.connect("10.0.0.7"), world.connect()
    for client, size in ((large, 6), (small, 3)):
        world.publish(b"x" * size * MIB)
        client.reads = False
        client.call("ConfigQueryRequest", phrases.config("a"))
    assert (large.is_closed, small.is_closed, world.excesses()) == (True, False, {"output": (1, "10.0.0.7")})


async def test_one_connection_has_a_limit_below_any_budget(autojump_clock) -> None:
    world = World()
    connections = world.hub.connections
    connection = connections.open("10.0.0.7", 1, grpc=False, now_ms=0)
    (request,) = connections.feed(connection, b"GET /export HTTP/1.1\r\nHost: h\r\n\r\n", 0)
    connections.begin_http(connection, request.call, 200, [])
    for is_closed in (False, True):
        connections.continue_http(connection, request.call, bytes(33 * MIB))
        assert connections.wants_close(connection) == is_closed
    assert (connections.output_bytes(), world.excesses()) == (0, {"output": (1, "10.0.0.7")})


@pytest.mark.thorough
async def test_grpc_requests_wait_while_their_answers_are_not_read(autojump_clock) -> None:
    world = World()
    world.publish(b"x" * 3 * MIB)
    client = world.connect()
    client.reads = False
    calls = [client.start("ConfigQueryRequest", phrases.config("a")) for _ in range(30)]
    client.exchange()
    assert world.hub.connections.output_bytes() < 20 * MIB
    client.reads = True
    client.exchange()
    assert [len(client.answers[call]["content"]) for call in calls] == [3 * MIB] * 30


@pytest.mark.thorough
async def test_http_requests_wait_while_their_answers_are_not_read(autojump_clock) -> None:
    world = World()
    world.publish(b"x" * 2 * MIB)
    connections = world.hub.connections
    connection = connections.open("10.0.0.1", 1, grpc=False, now_ms=0)
    connections.feed(connection, GET * 40, 0)
    connections.end_of_input(connection, 0)
    assert (connections.output_bytes() // MIB, connections.wants_close(connection)) == (2, False)
    answers = list(iter(lambda: connections.take_output(connection).count(b"HTTP/1.1 200"), 0))
    assert (sum(answers), connections.wants_close(connection), connections.output_bytes()) == (40, True, 0)


@pytest.mark.parametrize("is_enforced", [True, False])
async def test_requests_beyond_the_limit_of_an_address_are_refused_or_reported(
    autojump_clock, is_enforced: bool
) -> None:
    world = World()
    world.publish(b"1")
    connections = world.hub.connections
    connections.set_request_limits(per_address=3, per_user=0, is_enforced=is_enforced)
    noisy, other = world.connect("10.0.0.7"), world.connect()
    codes = [noisy.call("ConfigQueryRequest", phrases.config("a"))["errorCode"] for _ in range(4)]
    assert codes == [0, 0, 0, 503 if is_enforced else 0]
    assert other.call("ConfigQueryRequest", phrases.config("a"))["success"]
    assert noisy.call("HealthCheckRequest", {})["success"]
    http = connections.open("10.0.0.7", 2, grpc=False, now_ms=0)
    beat = f"PUT {phrases.V1_BEAT}?serviceName=s&ip=10.0.0.7&port=1 HTTP/1.1\r\nHost: h\r\n\r\n".encode()
    for request, now_ms, status in ((GET, 999, 429 if is_enforced else 200), (beat, 999, 200), (GET, 1000, 200)):
        connections.feed(http, request, now_ms)
        assert int(connections.take_output(http).split()[1]) == status
    assert world.excesses() == {"requests": (2, "10.0.0.7")}


@pytest.mark.parametrize(
    ("kind", "answer_type", "fields"),
    [
        ("ConfigQueryRequest", "ConfigQueryResponse", {"lastModified": 0, "beta": False}),
        ("ConfigBatchListenRequest", "ConfigChangeBatchListenResponse", {"changedConfigs": []}),
        ("ServiceListRequest", "ServiceListResponse", {"count": 0, "serviceNames": []}),
        ("QueryPromptRequest", "HealthCheckResponse", {}),
        ("MemberStandingRequest", "HealthCheckResponse", {}),
    ],
)
async def test_refusal_by_a_limit_is_readable_for_every_sdk(autojump_clock, kind, answer_type, fields) -> None:
    """After an `ErrorResponse` an SDK would reconnect, and so add to the load."""
    world = World()
    world.hub.connections.set_request_limits(per_address=1, per_user=0, is_enforced=True)
    client = world.connect()
    assert client.call("ServiceListRequest", {"pageNo": 1, "pageSize": 1})["success"]
    refusal = client.call(kind, {})
    assert client.last_answer_type == answer_type
    assert refusal.items() >= (fields | {"errorCode": 503, "success": False}).items()


@pytest.mark.parametrize(
    ("body", "is_limited"),
    [
        (b'{"lockOperationEnum":"RENEW","lockInstance":{"key":"k"}}', False),
        (b'{"lockOperationEnum":"ACQUIRE","lockInstance":{"key":"RENEW","lockOperationEnum":"RENEW"}}', True),
        (b'{"lockOperationEnum":"RENEW","lockOperationEnum":"ACQUIRE"}', True),
        (b'{"lockOperationEnum":"RENEW","lockOperation\\u0045num":"ACQUIRE"}', True),
        (b'{"lockOperationEnum":"RELEASE"}', True),
    ],
)
async def test_only_renewals_of_locks_pass_the_limits(autojump_clock, body: bytes, is_limited: bool) -> None:
    world = World()
    world.hub.connections.set_request_limits(per_address=1, per_user=0, is_enforced=True)
    client = world.connect()
    assert client.call("ServiceListRequest", {"pageNo": 1, "pageSize": 1})["success"]
    client._engine.call("LockOperationRequest", {}, body)
    events = world.hub.connections.feed(client.id, client._engine.take_output(), 0)
    assert (any(isinstance(each, GrpcRequest) for each in events), bool(world.excesses())) == (
        not is_limited,
        is_limited,
    )


async def test_renewal_at_a_node_that_does_not_serve_leads_to_another_member(autojump_clock) -> None:
    world = World()
    client = world.connect()
    world.hub.set_ready(False)
    answers = [client.call("LockOperationRequest", {"lockOperationEnum": each}) for each in ("RENEW", "ACQUIRE")]
    assert [each["errorCode"] for each in answers] == [301, 300]


async def test_long_poll_waits_no_longer_than_the_manual_says(autojump_clock) -> None:
    connections = World().hub.connections
    form = b"Listening-Configs=a%02G%02%01"
    head = "POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: h\r\nLong-Pulling-Timeout: 3000000\r\n"
    head += f"Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {len(form)}\r\n\r\n"
    (poll,) = connections.feed(connections.open("10.0.0.1", 1, grpc=False, now_ms=0), head.encode() + form, 0)
    manual = (ROOT / "docs" / "reference" / "limits.md").read_text()
    assert f"| duration of a long poll | {poll.hang_ms / 60_000:g} minutes |" in manual


async def test_heaviest_addresses_are_those_with_most_bytes_and_most_requests(autojump_clock) -> None:
    world = World()
    world.publish(b"x" * 100_000)
    _, reader, asker, gone = (world.connect(f"10.0.0.{number}") for number in range(4))
    reader.call("ConfigQueryRequest", phrases.config("a"))
    for client in (asker, asker, asker, gone, gone):
        client.call("HealthCheckRequest", {})
    world.hub.connections.closed(gone.id, 0)
    rows = world.hub.connections.take_heaviest(2)
    assert [(ip, open_count, count) for ip, _, open_count, count, _, _ in rows[:3]] == [
        ("10.0.0.2", 1, 3),
        ("10.0.0.3", 0, 2),
        ("10.0.0.1", 1, 1),
    ]
    assert rows[2][4] > 100_000
    assert {row[3] for row in world.hub.connections.take_heaviest(2)} == {0}


async def test_aborted_connection_gets_no_further_part_of_its_response(autojump_clock) -> None:
    connections = World().hub.connections
    connection = connections.open("10.0.0.1", 1, grpc=False, now_ms=0)
    (request,) = connections.feed(connection, b"GET /export HTTP/1.1\r\nHost: h\r\n\r\n", 0)
    assert connections.begin_http(connection, request.call, 200, [])
    connections.abort(connection)
    assert connections.continue_http(connection, request.call, b"secret") is None
    assert connections.take_output(connection) == b""


@pytest.mark.parametrize(("memory_mib", "is_kept"), [(128, False), (256, True)])
def test_number_of_checked_tokens_follows_the_memory(memory_mib: int, is_kept: bool) -> None:
    hub = Hub(digest_key=bytes(16), abilities={}, require_tokens=True)
    set_budgets(hub, memory_mib * MIB)
    hub.set_ready(True)
    hub.access.set_user("ann", [])
    for number in range(20_000):
        hub.access.allow_token(f"login-{number}", "ann", 9)

    def is_known(token: str) -> bool:
        """The core leaves a request with an unknown token to Python."""
        request = GET.replace(b"dataId", f"accessToken={token}&dataId".encode())
        connection = hub.connections.open("10.0.0.1", 1, grpc=False, now_ms=1)
        return all(each.user == "ann" for each in hub.connections.feed(connection, request, 1))

    assert (is_known("login-0"), is_known("login-19999")) == (is_kept, True)
