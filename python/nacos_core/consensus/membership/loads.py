"""Distribution of clients over the members, and the requests that members send each other about it."""

from collections.abc import Mapping

import msgspec

from nacos_core.consensus.membership.requests import Done


class CountClients(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="count-clients", gc=False):
    """A request for the number of clients."""


class MemberReport(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The state of a member as it sees itself."""

    version: str
    term: int
    commit_index: int
    applied_index: int
    memory_bytes: int
    stalls_count: int
    """Pauses and slow syncs of the last hour."""


class ClientCount(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="client-count", gc=False):
    """The response to ``CountClients``."""

    clients_count: int
    """Fully set up gRPC connections, which can be redirected."""
    connections_count: int
    """All client connections."""
    load: float
    cpu: float
    """CPU usage, 0 to 1."""
    report: MemberReport | None = None


class RedirectClients(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="send-away", gc=False):
    """A request to redirect clients to other members.

    ``takers`` maps ``ip:port`` to a number of clients. All targets are in one request, so that each client is
    redirected only once.
    """

    takers: dict[str, int]


REQUESTS = (CountClients, RedirectClients)
RESPONSES = (ClientCount,)
DONE = Done()
"""The response to ``RedirectClients``: the clients were asked to reconnect. They decide themselves when to do so."""


def plan_rebalance(counts: Mapping[str, int], factor: float) -> dict[str, dict[str, int]]:
    """Plan redirects after which all members have the same number of clients, or differ by one.

    The plan is empty if every member is within ``factor`` of the average.

    Args:
        counts: number of clients by member.
        factor: 0.1 allows a deviation of 10 % from the average.

    Returns:
        For each member with too many clients: the number to redirect, by target.
    """
    total = sum(counts.values())
    average = total / max(1, len(counts))
    if all(average * (1 - factor) <= count <= average * (1 + factor) for count in counts.values()):
        return {}
    ordered = sorted(counts, key=lambda member: (-counts[member], member))
    share, rest = divmod(total, len(counts))
    # If the total cannot be divided evenly, members with the most clients keep one more.
    over = {member: counts[member] - share - (place < rest) for place, member in enumerate(ordered)}
    givers, takers = ([m for m in ordered if over[m] > 0], [m for m in reversed(ordered) if over[m] < 0])
    found: dict[str, dict[str, int]] = {}
    while givers and takers:
        giver, taker = givers[0], takers[0]
        count = min(over[giver], -over[taker])
        found.setdefault(giver, {})[taker] = count
        over[giver] -= count
        over[taker] += count
        givers = givers if over[giver] else givers[1:]
        takers = takers if over[taker] else takers[1:]
    return found
