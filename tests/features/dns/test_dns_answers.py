"""Responses to DNS queries."""

from collections import Counter
from collections.abc import Callable
from ipaddress import ip_address

import dns.flags
import dns.message
import dns.name
import dns.opcode
import dns.rcode
import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core._core import Hub
from nacos_core.domain.naming.model import Instance, write_instances
from nacos_core.features.dns.answers import (
    DNS_ADDRESSES_COUNT_MAX,
    DNS_NEGATIVE_TTL_SECONDS,
    DNS_TTL_SECONDS,
    DNS_UDP_BYTES_MAX,
    DnsAnswers,
)
from nacos_core.features.dns.names import address_label, read_address_label
from nacos_core.features.naming.changes import Selector, UpdateService, write_change

NOW_MS = 1_700_000_000_000


class World:
    """A hub, and the DNS responses from its services."""

    def __init__(self, rng: Callable[[], float] = lambda: 0.5) -> None:
        self.hub = Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.is_serving = True
        self.answers = DnsAnswers(
            lookup=self.hub.naming.find_dotted,
            draw=self.hub.naming.sample_instances,
            has_address=self.hub.naming.has_address,
            own_address=ip_address("192.0.2.53"),
            is_serving=lambda: self.is_serving,
            rng=rng,
            is_enforced=lambda namespace: namespace == "vault",
        )

    def register(self, name: str, *instances: Instance, group: str = "DEFAULT_GROUP", space: str = "public") -> None:
        publisher = self.hub.naming.open_publisher()
        self.hub.naming.register(publisher, space, group, name, write_instances(instances), NOW_MS)

    def ask(self, name: str, kind: str = "A", *, over_udp: bool = True, edns: bool = True) -> dns.message.Message:
        query = dns.message.make_query(name, kind, use_edns=edns, payload=4096 if edns else None)
        answer = self.answers.answer(query.to_wire(), over_udp=over_udp)
        assert answer is not None
        read = dns.message.from_wire(answer)
        assert read.id == query.id
        return read

    def records(self, name: str, kind: str = "A") -> list[str]:
        return [record.to_text() for rrset in self.ask(name, kind).answer for record in rrset]

    def code(self, name: str) -> str:
        return dns.rcode.to_text(self.ask(name).rcode())


def at(ip: str, port: int = 80, **more: object) -> Instance:
    return Instance(ip=ip, port=port, **more)  # type: ignore[arg-type]


def test_a_and_aaaa_queries_return_the_addresses_of_their_type() -> None:
    world = World()
    world.register("orders", at("10.0.0.1"), at("10.0.0.1", 81), at("10.0.0.2"), at("2001:db8::1"))
    assert sorted(world.records("orders.DEFAULT_GROUP.public.nacos")) == ["10.0.0.1", "10.0.0.2"]
    assert world.records("orders.DEFAULT_GROUP.public.nacos", "AAAA") == ["2001:db8::1"]
    assert world.ask("orders.DEFAULT_GROUP.public.nacos").answer[0].ttl == DNS_TTL_SECONDS
    assert world.ask("orders.DEFAULT_GROUP.public.nacos").flags & dns.flags.AA


def test_name_outside_of_ascii_is_found_by_its_punycode() -> None:
    world = World()
    world.register("订单", at("10.0.0.1"), group="支付")
    name = "订单.支付.public.nacos".encode("idna").decode()
    assert world.records(name) == world.records(name.upper()) == world.records(f"10-0-0-1.{name}") == ["10.0.0.1"]
    assert world.code(name.partition(".")[2]) == "NOERROR"
    assert {world.code(f"{label}.g.public.nacos") for label in ("xn--", "xn--99999999999", "xn--ib9b")} == {"NXDOMAIN"}


def test_srv_response_has_ports_weights_and_addresses() -> None:
    world = World()
    world.register("orders", at("10.0.0.1", 8080, weight=2.5), at("2001:db8::1", 8081), at("shop.example.com", 8082))
    answer = world.ask("orders.default_group.PUBLIC.nacos", "SRV")
    below = "orders.default_group.PUBLIC.nacos."
    assert sorted(record.to_text() for record in answer.answer[0]) == [
        f"0 100 8081 2001-0db8-0000-0000-0000-0000-0000-0001.{below}",
        "0 100 8082 shop.example.com.",
        f"0 250 8080 10-0-0-1.{below}",
    ]
    assert sorted(rrset.to_text().split()[-1] for rrset in answer.additional) == ["10.0.0.1", "2001:db8::1"]
    assert world.records(f"10-0-0-1.{below}") == ["10.0.0.1"]
    assert world.code(f"10-0-0-9.{below}") == "NXDOMAIN"


def test_srv_is_found_by_service_and_protocol() -> None:
    world, name = World(), "orders.DEFAULT_GROUP.public.nacos"
    world.register("orders", at("10.0.0.1", 8080))
    expected = [f"0 100 8080 10-0-0-1.{name}."]
    for prefix in ("_http._tcp", "_GRPC._TCP", "_sip._udp"):
        assert world.records(f"{prefix}.{name}", "SRV") == expected, "the target is below the service"
        assert world.records(f"{prefix}.{name}", "ANY") == expected
        assert world.records(f"{prefix}.{name}", "A") == []
        assert world.code(f"{prefix}.{name}") == "NOERROR"
    assert world.code(f"_tcp.{name}") == "NOERROR", "resolvers that query label by label would stop at NXDOMAIN"
    for wrong in (f"_http._tcp.payments.{name.partition('.')[2]}", f"http._tcp.{name}", f"_http._sctp.{name}"):
        assert world.code(wrong) == "NXDOMAIN"
    world.register("_http._tcp.orders", at("10.0.0.2"))
    assert world.records(f"_http._tcp.{name}") == ["10.0.0.2"], "a service with exactly this name has precedence"


def test_any_query_returns_records_of_one_type() -> None:
    world, name = World(), "{}.DEFAULT_GROUP.public.nacos"
    for service, ip, expected in (
        ("four", "10.0.0.1", ["10.0.0.1"]),
        ("six", "2001:db8::1", ["2001:db8::1"]),
        ("named", "shop.example.com", ["0 100 80 shop.example.com."]),
    ):
        world.register(service, at(ip))
        assert world.records(name.format(service), "ANY") == expected
    assert world.records(f"10-0-0-1.{name.format('four')}", "ANY") == ["10.0.0.1"]


def test_newer_edns_version_is_refused() -> None:
    world = World()
    query = dns.message.make_query("nacos", "SOA", use_edns=1)
    answer = world.answers.answer(query.to_wire(), over_udp=True)
    assert answer is not None
    read = dns.message.from_wire(answer)
    assert (read.rcode(), read.edns, read.answer) == (dns.rcode.BADVERS, 0, [])


@pytest.mark.parametrize("ip", ["fe80::1%eth0", "fe80::1%25", "[fe80::1%1]", "10.0.0.1:80", "a..b", "x" * 64])
def test_instance_without_a_valid_dns_target_is_omitted(ip: str) -> None:
    world, name = World(), "orders.DEFAULT_GROUP.public.nacos"
    world.register("orders", at("10.0.0.1"), at(ip))
    assert (world.records(name), world.records(name, "AAAA")) == (["10.0.0.1"], [])
    assert world.records(name, "SRV") == [f"0 100 80 10-0-0-1.{name}."]


def test_only_healthy_enabled_instances_with_weight_are_returned() -> None:
    world = World()
    world.register("orders", at("10.0.0.1", healthy=False), at("10.0.0.2", enabled=False), at("10.0.0.3", weight=0.0))
    answer = world.ask("orders.DEFAULT_GROUP.public.nacos")
    assert (answer.rcode(), answer.answer) == (dns.rcode.NOERROR, [])
    assert answer.authority[0].ttl == DNS_NEGATIVE_TTL_SECONDS


def test_protected_service_returns_all_instances() -> None:
    world, name = World(), "orders.DEFAULT_GROUP.public.nacos"
    world.register("orders", at("10.0.0.1"), at("10.0.0.2", healthy=False), at("10.0.0.3", healthy=False))
    for threshold, expected in ((0.3, ["10.0.0.1"]), (0.5, ["10.0.0.1", "10.0.0.2", "10.0.0.3"])):
        update = UpdateService(ephemeral=True, protect_threshold=threshold, metadata={}, selector=Selector("none"))
        world.hub.naming.change_metadata("public", "DEFAULT_GROUP", "orders", write_change(update), NOW_MS)
        assert sorted(world.records(name)) == expected
        assert len(world.records(name, "SRV")) == len(expected)


@pytest.mark.parametrize(
    ("service", "group", "name"),
    [
        ("orders", "DEFAULT_GROUP", "Orders.nacos"),
        ("orders", "DEFAULT_GROUP", "orders.DEFAULT_GROUP.nacos"),
        ("orders", "shop", "orders.shop.nacos"),
        ("com.shop.orders", "DEFAULT_GROUP", "com.shop.orders.nacos"),
    ],
)
def test_short_name_resolves_in_the_public_namespace(service: str, group: str, name: str) -> None:
    world = World()
    world.register(service, at("10.0.0.2"), group=group, space="dev")
    assert world.records(name) == []
    world.register(service, at("10.0.0.1"), group=group)
    assert world.records(name) == world.records(f"10-0-0-1.{name}") == ["10.0.0.1"]
    assert world.records(name, "SRV") == world.records(f"_http._tcp.{name}", "SRV") == [f"0 100 80 10-0-0-1.{name}."]
    assert (world.code(name.partition(".")[2]), world.code(f"other.{name}")) == ("NOERROR", "NXDOMAIN")


@pytest.mark.parametrize("name", ["orders.shop.dev", "absent.shop.dev", "a.DEFAULT_GROUP.empty", "a.any.vault"])
def test_short_name_takes_no_callers_of_another_namespace(name: str) -> None:
    world = World()
    world.register("orders", at("10.0.0.1"), group="shop", space="dev")
    world.register(name, at("10.0.0.2"))
    assert "10.0.0.2" not in world.records(f"{name}.nacos")


def test_longest_service_name_wins() -> None:
    world = World()
    world.register("a", at("10.0.0.1"), group="b.c")
    world.register("a.b", at("10.0.0.2"), group="c")
    assert world.records("a.b.c.public.nacos") == ["10.0.0.2"]


def test_service_name_has_precedence_over_an_instance_address() -> None:
    world, name = World(), "10-0-0-1.orders.DEFAULT_GROUP.public.nacos"
    world.register("orders", at("10.0.0.1"))
    assert world.records(name) == ["10.0.0.1"]
    world.register("10-0-0-1.orders", at("10.0.0.2"))
    assert world.records(name) == ["10.0.0.2"]


def test_services_that_differ_only_in_case_are_not_resolved(caplog: pytest.LogCaptureFixture) -> None:
    world = World()
    world.register("orders", at("10.0.0.1"))
    world.register("Orders", at("10.0.0.2"))
    assert world.code("orders.DEFAULT_GROUP.public.nacos") == "NXDOMAIN"
    assert "Orders in group DEFAULT_GROUP of namespace public, orders in group" in caplog.text
    world.register("ORDERS", at("10.0.0.3"))
    for _ in range(3):
        assert world.code("orders.DEFAULT_GROUP.public.nacos") == "NXDOMAIN"
    assert len(caplog.messages) == 2, "one message for two services, and one for three"


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("nacos", "NOERROR"),
        ("public.nacos", "NOERROR"),
        ("default_group.public.nacos", "NOERROR"),
        ("orders.default_group.public.nacos", "NOERROR"),
        ("payments.default_group.public.nacos", "NXDOMAIN"),
        ("orders.default_group.dev.nacos", "NXDOMAIN"),
        ("orders.default_group.public.example.com", "REFUSED"),
        (".", "REFUSED"),
    ],
)
def test_parent_names_exist_and_other_zones_are_refused(name: str, code: str) -> None:
    world = World()
    world.register("orders", at("10.0.0.1"))
    assert world.code(name) == code


def test_zone_has_soa_and_ns_records() -> None:
    world = World()
    for name, section in (("nacos", "answer"), ("public.nacos", "authority")):
        (start,) = getattr(world.ask(name, "SOA"), section)
        assert start.name.to_text() == "nacos."
        assert start[0].minimum == DNS_NEGATIVE_TTL_SECONDS
    servers = world.ask("nacos", "NS")
    assert [record.to_text() for record in servers.answer[0]] == ["ns.nacos."]
    assert [rrset.to_text() for rrset in servers.additional] == [f"ns.nacos. {DNS_TTL_SECONDS} IN A 192.0.2.53"]
    assert world.records("ns.nacos") == ["192.0.2.53"]
    assert world.records("ns.nacos", "AAAA") == []
    assert world.records("nacos", "ANY") == world.records("nacos", "SOA")


def test_node_that_is_not_ready_returns_servfail() -> None:
    world = World()
    world.register("orders", at("10.0.0.1"))
    world.is_serving = False
    assert world.code("orders.DEFAULT_GROUP.public.nacos") == "SERVFAIL"


@pytest.mark.thorough
def test_first_address_follows_the_weights() -> None:
    import random

    world = World(random.Random(1).random)
    world.register("orders", at("10.0.0.1", weight=3.0), at("10.0.0.2", weight=1.0))
    first = Counter(world.records("orders.DEFAULT_GROUP.public.nacos")[0] for _ in range(1000))
    assert 680 < first["10.0.0.1"] < 820


def test_too_long_response_is_truncated_and_complete_over_tcp() -> None:
    world = World()
    world.register("o" * 60, *(at(f"2001:db8::{number}") for number in range(1, 40)))
    name = f"{'o' * 60}.DEFAULT_GROUP.public.nacos"
    cut = world.ask(name, "SRV", edns=False)
    assert cut.flags & dns.flags.TC
    assert not cut.answer
    for asked in (4096, 65_535):
        query = dns.message.make_query(name, "SRV", use_edns=True, payload=asked)
        answer = world.answers.answer(query.to_wire(), over_udp=True)
        assert answer is not None
        assert len(answer) <= DNS_UDP_BYTES_MAX, "longer datagrams may be fragmented"
    whole = world.ask(name, "SRV", over_udp=False)
    assert not whole.flags & dns.flags.TC
    assert len(whole.answer[0]) == len(whole.additional) == DNS_ADDRESSES_COUNT_MAX


def test_client_with_a_larger_edns_payload_gets_more() -> None:
    world, name = World(), "orders.DEFAULT_GROUP.public.nacos"
    world.register("orders", *(at(f"10.0.0.{number}") for number in range(1, 11)))
    assert world.ask(name, "SRV", edns=False).flags & dns.flags.TC
    assert len(world.records(name, "SRV")) == 10


def test_number_of_addresses_fits_plain_dns() -> None:
    world = World()
    world.register("orders", *(at(f"10.0.0.{number}") for number in range(1, 40)))
    answer = world.ask("orders.DEFAULT_GROUP.public.nacos", edns=False)
    assert not answer.flags & dns.flags.TC
    assert len(answer.answer[0]) == DNS_ADDRESSES_COUNT_MAX


def test_other_operations_and_responses_are_refused() -> None:
    world = World()
    update = dns.message.make_query("orders.DEFAULT_GROUP.public.nacos", "A")
    update.set_opcode(dns.opcode.NOTIFY)
    answer = world.answers.answer(update.to_wire(), over_udp=True)
    assert answer is not None
    assert dns.message.from_wire(answer).rcode() == dns.rcode.NOTIMP
    assert world.answers.answer(answer, over_udp=True) is None, "two servers could answer each other endlessly"
    cut = world.answers.answer(update.to_wire()[:14], over_udp=True)
    assert cut is not None
    assert dns.message.from_wire(cut).rcode() == dns.rcode.FORMERR
    assert world.answers.answer(b"\x00" * 5, over_udp=True) is None


@given(st.ip_addresses())
def test_address_label_round_trip(address: object) -> None:
    label = address_label(address)  # type: ignore[arg-type]
    assert read_address_label(label) == address
    assert dns.name.from_text(label, None).labels == (label.encode(),)
    assert not label.startswith("-")


@given(st.binary(max_size=600))
def test_arbitrary_bytes_do_not_raise(query: bytes) -> None:
    answer = World().answers.answer(query, over_udp=True)
    assert answer is None or len(answer) <= DNS_UDP_BYTES_MAX


@given(st.binary(max_size=40), st.integers(0, 40))
def test_damaged_query_does_not_raise(damage: bytes, place: int) -> None:
    world = World()
    world.register("orders", at("10.0.0.1"))
    query = bytearray(dns.message.make_query("orders.DEFAULT_GROUP.public.nacos", "A", use_edns=True).to_wire())
    query[place : place + len(damage)] = damage
    world.answers.answer(bytes(query), over_udp=True)


def test_target_of_srv_is_not_compressed() -> None:
    """RFC 2782 forbids that, and strict resolvers refuse such a record."""
    world, name = World(), "orders.default_group.public.nacos."
    world.register("orders", at("10.0.0.1"))
    ((record,),) = world.ask(name, "SRV").answer
    answer = world.answers.answer(dns.message.make_query(name, "SRV").to_wire(), over_udp=True)
    assert (80).to_bytes(2) + record.target.to_wire() in answer
