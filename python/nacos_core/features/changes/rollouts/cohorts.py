"""The groups in which a rollout counts its risk: the listeners of each configuration, and each service among them."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from typing import Final, TypeAlias

import msgspec
from msgspec.structs import replace

from nacos_core.common.names import Key
from nacos_core.common.printable import to_line
from nacos_core.features.changes.rollouts.reasons import say
from nacos_core.features.changes.store.reasons import Reason

_NAMED_COUNT: Final = 5

Listener: TypeAlias = tuple[str, str]
"""The address of a client, and its application if it names one."""
type Ports = Mapping[str, Mapping[Key, set[int]]]
"""The ports of the serving instances, by address and service."""


class Cohort(msgspec.Struct, frozen=True, array_like=True):
    """Addresses that must not all fail together."""

    config: Key
    service: Key | None
    """None: all listeners of the configuration. An application that registers nothing is a service without a group."""
    ips: tuple[str, ...]
    size: int
    """Its instances, or else its clients."""
    addresses_count: int = 0
    """In a baseline: how many addresses it had when the step began. ``ips`` may also have their replacements."""

    @property
    def name(self) -> str:
        """Its name for people. A service of another namespace may be hidden from them."""
        if self.service is not None and self.service[0] == self.config[0]:
            return to_line(self.service[2])
        return f"{self.config[1]}/{self.config[2]}"


def find_cohorts(
    listeners: Mapping[Key, Sequence[Listener]], ports: Ports, aliases: Iterable[tuple[str, str]]
) -> list[Cohort]:
    """Return the cohorts of these configurations. A client belongs to the services at its address and its aliases."""
    other_ips = defaultdict[str, list[str]](list)
    for ip, alias in aliases:
        other_ips[ip].append(alias)
    addresses_counts = Counter(service for services in ports.values() for service in services)

    cohorts: list[Cohort] = []
    for config, clients in listeners.items():
        services = _find_services(config, clients, ports, other_ips)
        # One instance of a larger service probably only shares its machine with the listener.
        cohorts += _drop_twins(each for key, each in services.items() if each.size > 1 or addresses_counts[key] <= 1)
        if clients:
            cohorts.append(Cohort(config, None, tuple(sorted({ip for ip, _ in clients})), len(clients)))
    return cohorts


def _find_services(
    config: Key, clients: Iterable[Listener], ports: Ports, other_ips: Mapping[str, Sequence[str]]
) -> dict[Key, Cohort]:
    """Return a cohort for each service to which a listener of a configuration belongs."""
    ips, sizes = defaultdict[Key, set[str]](set), Counter[Key]()
    for (ip, application), clients_count in sorted(Counter(clients).items()):
        counts = _count_instances(ports, (ip, *other_ips.get(ip, ())))
        if application and not counts:
            counts[config[0], "", application] = clients_count
        for service, count in counts.items():
            if ip not in ips[service]:  # another application at this address has counted these instances
                ips[service].add(ip)
                sizes[service] += count
    return {each: Cohort(config, each, tuple(sorted(ips[each])), sizes[each]) for each in ips}


def _count_instances(ports: Ports, ips: Iterable[str]) -> dict[Key, int]:
    """Return the number of instances of each service at these addresses."""
    counts: dict[Key, int] = {}
    for ip in ips:
        for service, numbers in ports.get(ip, {}).items():
            counts[service] = counts.get(service, 0) + len(numbers)
    return counts


def _drop_twins(services: Iterable[Cohort]) -> Iterable[Cohort]:
    """Keep one of the services that have the same addresses: for Dubbo the application, not its interfaces."""
    kept: dict[tuple[str, ...], Cohort] = {}
    for each in sorted(services, key=lambda it: (-it.size, ":" in it.name, it.service)):
        kept.setdefault(each.ips, each)
    return kept.values()


def narrow(cohorts: Iterable[Cohort], ips: Container[str]) -> list[Cohort]:
    """Return the cohorts with only these addresses. Those of the same configuration and service become one."""
    found: dict[tuple[Key, Key | None], Cohort] = {}
    for each in cohorts:
        first = found.get((each.config, each.service), each)
        if kept := {ip for ip in (*first.ips, *each.ips) if ip in ips}:
            count = min(first.addresses_count or len(first.ips), len(kept))
            found[each.config, each.service] = replace(first, ips=tuple(sorted(kept)), addresses_count=count)
    return list(found.values())


def drop_covered(cohorts: Sequence[Cohort]) -> Iterator[Cohort]:
    """Yield the services, and the configurations that have further listeners."""
    covered = {(each.config, ip) for each in cohorts if each.service for ip in each.ips}
    return (each for each in cohorts if each.service or any((each.config, ip) not in covered for ip in each.ips))


def name_all(cohorts: Iterable[Cohort]) -> str:
    """Return the first few names, those of services first."""
    names, more_count = _take_names(cohorts)
    return f"{names} and {more_count} more" if more_count else names


def add_names(finding: Reason, cohorts: Sequence[Cohort]) -> Reason:
    """Return a finding with the services and configurations that it is about."""
    if not cohorts:
        return finding
    names, more_count = _take_names(cohorts)
    naming = say("concerns-many", names=names, count=more_count) if more_count else say("concerns", names=names)
    return finding + say("semicolon") + naming


def _take_names(cohorts: Iterable[Cohort]) -> tuple[str, int]:
    """Return the first few names as one text, and the number of the others."""
    names = list(dict.fromkeys(each.name for each in sorted(cohorts, key=lambda it: it.service is None)))
    return ", ".join(names[:_NAMED_COUNT]), len(names[_NAMED_COUNT:])
