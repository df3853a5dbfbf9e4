"""Initial loading: a node that starts serves no clients until it has the records of the other members.

It loads all records from one member, then compares its copies with each owner. The second step is needed because the
first member may have been partitioned from an owner and have dropped its records.

A silent member may be serving clients, so silence is no reason to go on without its records. If no member can supply
them, the node that has saved the records last restores them, and the others load from it (docs/development/distro.md).
"""

from collections.abc import Sequence
from math import inf

import msgspec

from nacos_core.consensus.distro.effects import Effect, ListsChanged, RequestPage, Serve
from nacos_core.consensus.distro.members import Liveness, Member, Members
from nacos_core.consensus.distro.messages import Page
from nacos_core.consensus.distro.records import Records
from nacos_core.consensus.distro.repairs import Repairs
from nacos_core.consensus.distro.timing import Timing


class _PageRequest(msgspec.Struct):
    node_id: str
    number: int


class Loading:
    """The initial load: page by page from one serving member, or from another one if that fails."""

    def __init__(self, records: Records, members: Members, repairs: Repairs, timing: Timing) -> None:
        self.saved_ms = 0
        """When the last run of this node last saved the records; 0: it saved none. Set this before the first event."""
        self.stopped_ids: frozenset[str] = frozenset()
        """The members whose processes have certainly ended."""
        self.is_serving = False
        """Whether clients may be served and subscribers notified."""
        self.reason = "it is not known yet who the members are"
        """Why this node serves clients, or does not yet."""
        self._records = records
        self._members = members
        self._repairs = repairs
        self._timing = timing
        self._began_at = inf
        self._retry_at = 0.0
        self._wake_at = inf
        self._page_request: _PageRequest | None = None
        self._last_number = 0
        self._attempts: dict[str, int] = {}
        self._loaded_from = ""
        self._has_loaded = False
        """Whether any member has given all its records. It stays set if the load is repeated."""
        self._compared: set[tuple[str, int]] = set()
        """Members, with their incarnations, with which a comparison was started."""
        self._unfinished: set[str] = set()
        """Members that disconnected during their comparison."""

    @property
    def deadline(self) -> float:
        """When ``look`` is due if no event happens before; seconds."""
        return inf if self.is_serving else self._wake_at

    @property
    def _sources(self) -> Sequence[Member]:
        """The owners to compare with. A member of this site has supplied all that the site knows of the other one."""
        near = self._members.near
        return near if any(each.node_id == self._loaded_from for each in near) else self._members.others

    def look(self, now: float) -> list[Effect]:
        """Return the next actions."""
        if self.is_serving or not self._members.is_listed:
            return []
        others = self._members.others
        if not others:
            return self._serve("there are no other members")
        self._began_at = min(self._began_at, now)
        patience_seconds, reason = self._find_patience()
        self._wake_at = self._began_at + patience_seconds
        if now >= self._wake_at:
            return self._serve(reason)
        if self._page_request is not None:
            return []
        if self._loaded_from:
            return self._compare([member for member in self._sources if member.is_serving and member.has_route], now)
        able = [member for member in others if member.is_serving and member.is_linked]
        self.reason = "loading from another member" if able else _explain_wait(patience_seconds)
        if able and now >= self._retry_at:
            return [self._ask(min(able, key=self._rank), b"")]
        if able:
            self._wake_at = min(self._wake_at, self._retry_at)
        return []

    def shift(self, seconds: float) -> None:
        """Ignore the time for which this node got no processor: it could not reach the others then."""
        self._began_at += seconds

    def handle_page(self, number: int, page: Page, now_ms: int) -> list[Effect]:
        """Apply a page of records. Ignore it if it was requested earlier and is no longer expected.

        Raises:
            ValueError: the page is invalid. The next member is then asked.
        """
        request = self._page_request
        if request is None or request.number != number:
            return []
        applied = self._records.apply(page.batch, now_ms) if page.batch else None
        self._page_request = None
        effects: list[Effect] = [ListsChanged()] if applied is not None and applied.applied else []
        if page.next:
            self._last_number += 1
            self._page_request = _PageRequest(request.node_id, self._last_number)
            effects.append(RequestPage(request.node_id, self._last_number, page.next))
        else:
            self._loaded_from, self._has_loaded = request.node_id, True
        return effects

    def handle_page_refusal(self, number: int, now: float) -> None:
        """Try the next member after a delay."""
        if self._page_request is not None and self._page_request.number == number:
            self._page_request = None
            self.reason = "a member that was asked for its records has not given them"
            self._retry_at = now + self._timing.load_retry_seconds

    def handle_disconnect(self, node_id: str) -> None:
        """Restart the comparison with a member once it has reconnected. Call this before ``repairs.forget``."""
        if self._repairs.progressed_at(node_id) is not None:
            self._unfinished.add(node_id)
        self._compared = {key for key in self._compared if key[0] != node_id}

    def _find_patience(self) -> tuple[float, str]:
        """Return how long after its start this node serves without a complete load, and the reason for serving then."""
        timing, near = self._timing, self._members.near
        starting = [member for member in near if member.is_starting]
        absent = [member for member in near if not member.is_starting]
        is_supplied = any(each.is_serving and each.liveness is not Liveness.DOWN for each in self._members.others)
        is_first = not is_supplied and all(member.saved_ms <= self.saved_ms for member in starting)
        if is_first and not absent:
            seconds, reason = 0.0, "all other members are starting, too"
        elif self._has_loaded:
            seconds, reason = timing.stopped_peers_seconds, "loaded, but not all members have confirmed the records"
        elif is_first and all(member.node_id in self.stopped_ids for member in absent):
            seconds, reason = timing.stopped_peers_seconds, "all other members have stopped, or are starting"
        elif is_first and self._members.is_majority_with(starting):
            seconds, reason = timing.silent_minority_seconds, "a majority is starting, and the others are silent"
        else:
            seconds, reason = timing.load_seconds, f"nobody gave all records within {timing.load_seconds:g} s"
        if seconds < (far_seconds := self._find_far_patience()):
            seconds, reason = far_seconds, "no member of this site serves, and the other site has given no records"
        return min(seconds, timing.load_seconds), reason

    def _find_far_patience(self) -> float:
        """Return how long the other site may take to offer its records. Its silence must not keep this site down."""
        if any(each.is_starting and each.saved_ms > self.saved_ms for each in self._members.far):
            return self._timing.stopped_peers_seconds
        return self._timing.site_seconds if any(each.status is None for each in self._members.far) else 0.0

    def _compare(self, able: list[Member], now: float) -> list[Effect]:
        effects: list[Effect] = []
        is_equal = not self._is_member_expected_back(now) and not self._is_far_site_unknown(now)
        for member in able:
            key = (member.node_id, member.incarnation)
            progressed_at = self._repairs.progressed_at(member.node_id)
            if progressed_at is None and key in self._compared:
                self._unfinished.discard(member.node_id)
                continue
            is_equal = False
            if progressed_at is None or now >= progressed_at + self._timing.compare_retry_seconds:
                self._compared.add(key)
                effects += self._repairs.begin(member.node_id, member.incarnation, now)
                progressed_at = now
            self._wake_at = min(self._wake_at, progressed_at + self._timing.compare_retry_seconds)
        if is_equal and self._unfinished and able:
            # The newest records of the unfinished owners may be at other members, so load once more.
            self._unfinished.clear()
            self._loaded_from = ""
            return self.look(now)
        if is_equal:
            return self._serve(f"loaded from node {self._loaded_from}")
        self.reason = "comparing what was loaded with what other members hold"
        return effects

    def _is_member_expected_back(self, now: float) -> bool:
        """Return whether to wait for a member that was alive a moment ago but has no connection."""
        heard = [member.heard_at for member in self._sources if member.is_serving and not member.has_route]
        until = max(heard, default=-inf) + self._timing.suspicious_seconds
        if now >= until:
            return False
        self._wake_at = min(self._wake_at, until)
        return True

    def _is_far_site_unknown(self, now: float) -> bool:
        """Return whether it is too early to know if clients may get the instances of the other site."""
        far = self._members.far
        is_heard = any(each.incarnation for each in far)
        return not is_heard and any(now < each.heard_at + self._timing.site_seconds for each in far)

    def _rank(self, member: Member) -> tuple[int, bool, str]:
        return self._attempts.get(member.node_id, 0), member in self._members.far, member.node_id

    def _ask(self, member: Member, after: bytes) -> RequestPage:
        self._attempts[member.node_id] = self._attempts.get(member.node_id, 0) + 1
        self._last_number += 1
        self._page_request = _PageRequest(member.node_id, self._last_number)
        return RequestPage(member.node_id, self._last_number, after)

    def _serve(self, reason: str) -> list[Effect]:
        self.is_serving = True
        self.reason = reason
        return [Serve(reason, is_loaded=self._has_loaded)]


def _explain_wait(seconds: float) -> str:
    return (
        f"no member that has them answers. Start the other members or repair the network; otherwise this node serves "
        f"the instances that it knew last, {seconds:g} s after its start (--distro-load-timeout-ms)"
    )
