"""Promotions of a site: they begin here, Raft carries them out, and this waits for their end."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

import trio

from nacos_core.common.wording import Message, action
from nacos_core.consensus.membership.requests import Done
from nacos_core.consensus.peers.declarations import Question
from nacos_core.consensus.raft.configuration import Configuration, MembershipChangeError, PromoteSite
from nacos_core.consensus.raft.driver import RaftDriver
from nacos_core.consensus.raft.eras import find_first_term, find_owner
from nacos_core.consensus.raft.state import Role
from nacos_core.consensus.sites import placement
from nacos_core.errors import MembershipRefused, NacosCoreError, NotReady, OutcomeUnknown
from nacos_core.features.cluster.sites.rules import Position, choose_successor
from nacos_core.server.clients.queries import ask_each

if TYPE_CHECKING:
    from nacos_core.consensus.membership.driver import ClusterDriver
    from nacos_core.consensus.peers.handshake import Identity

_logger = logging.getLogger(__name__)

END_SECONDS: Final = 30.0
"""How long a request waits for the end of a promotion."""
BEGIN_SECONDS: Final = 3.0
"""How long a promotion that is refused is tried again. An election or another change of members is shorter."""
SURVEY_SECONDS: Final = 1.5
"""A member that has not reported its position by then counts as lost."""
_LIST: Final = action("cluster list")
_RETRY_SECONDS: Final = 0.25
_POLL_SECONDS: Final = 0.02


class AskPosition(Question[Position], frozen=True, tag="sites.position"):
    """A request for the position of a member."""


class CheckSitePromotion(Question[Done], frozen=True, tag="sites.check-promotion"):
    """A request to the leader for the refusal that a planned promotion would get now."""

    site: str


class TakeOver(Question[Done], frozen=True, tag="sites.take-over"):
    """An order to begin a new era. It is answered once the members of the site have voted for one."""

    after_term: int
    """The order holds only for the next era of the site after this term."""


class Successor(NamedTuple):
    """The member whose data a forced promotion would take."""

    node_id: str
    position: Position
    after_term: int
    """The highest term of the members that have answered."""


class SitePromotions:
    """The part of one member in promotions. All methods raise ``MembershipRefused`` if nothing has changed."""

    def __init__(self, raft: RaftDriver, cluster: ClusterDriver) -> None:
        self._raft, self._replica = raft, raft.replica
        self._cluster = cluster
        cluster.answer(AskPosition, lambda peer, question: self._find_position())
        cluster.answer(CheckSitePromotion, lambda peer, question: self._check_as_leader(question.site))
        cluster.answer(TakeOver, self._handle_take_over)

    def check(self, site: str) -> bool:
        """Check the name of a site, and return whether it has to be promoted."""
        with _refusing():
            placement.check_site(self._configuration, site)
        return not self._has_ended(site)

    async def promote(self, site: str, *, is_dry_run: bool = False) -> None:
        """Move the votes to a site, without any loss. Raise ``OutcomeUnknown`` if that does not end in time."""
        give_up_at = trio.current_time() + BEGIN_SECONDS
        is_unknown = False
        while True:
            try:
                if is_dry_run:
                    await self._check_at_leader(site)
                    return
                await self._cluster.change_members(PromoteSite(site))
                break
            except NacosCoreError as error:
                is_unknown |= isinstance(error, OutcomeUnknown) and not is_dry_run
                if trio.current_time() < give_up_at:
                    await trio.sleep(_RETRY_SECONDS)
                elif is_unknown:
                    raise OutcomeUnknown(t"the promotion may have begun, see {_LIST}: {error}") from None
                else:
                    raise MembershipRefused(self._explain_refusal(site, error)) from None
        _logger.warning("the planned promotion of a site has begun: site=%s", site)
        await self._wait_for_end(site, t"it goes on: see {_LIST}")

    async def find_successor(self, site: str) -> Successor | None:
        """Return the member with the newest data of a site, if its promotion may be forced; None if it leads."""
        positions = await self._survey()
        chosen_id = choose_successor(self._configuration, site, positions)
        after_term = max(max(each.term, each.last_term) for each in positions.values())
        return None if chosen_id is None else Successor(chosen_id, positions[chosen_id], after_term)

    async def force(self, site: str, successor: Successor | None) -> None:
        """Let the result of ``find_successor`` begin a new era. Raise ``OutcomeUnknown`` if that takes too long."""
        again = action("cluster promote", site, force=True)
        advice = t"if {_LIST} shows no leader, run {again} again. An interrupted promotion does not go on by itself"
        if successor is not None:
            _logger.warning("forcing the promotion of a site: site=%s node=%s", site, successor.node_id)
            try:
                if successor.node_id == self._replica.node_id:
                    await self._take_over(successor.after_term)
                else:
                    await self._cluster.ask(successor.node_id, TakeOver(successor.after_term), 2 * BEGIN_SECONDS)
            except OutcomeUnknown as error:
                raise OutcomeUnknown(t"{error}: {advice}") from None
        await self._wait_for_end(site, advice)

    @property
    def _configuration(self) -> Configuration:
        configuration = self._replica.machine.state.configuration
        if configuration is None:
            raise NotReady("this node does not belong to a cluster yet")
        return configuration

    async def _survey(self) -> dict[str, Position]:
        """Return the positions of this member and of all that answer, by their ids."""
        peers = [each for each in self._replica.machine.peers if not self._cluster.era_guard.ignores(each)]
        positions: dict[str, Position] = await ask_each(self._cluster, peers, AskPosition(), SURVEY_SECONDS)
        return positions | {self._replica.node_id: self._find_position()}

    async def _check_at_leader(self, site: str) -> None:
        leader_id = self._replica.leader_id
        if self._replica.is_leader:
            await self._check_as_leader(site)
        else:
            await self._cluster.ask(leader_id, CheckSitePromotion(site), 2 * BEGIN_SECONDS)

    async def _check_as_leader(self, site: str) -> Done:
        await self._raft.call_roll()
        if (leading := self._replica.machine.leading) is None:
            raise NotReady("this node does not lead any more, try again")
        with _refusing():
            leading.plan(PromoteSite(site), trio.current_time())
        return Done()

    def _explain_refusal(self, site: str, error: NacosCoreError) -> Message:
        if self._replica.leader_id:
            return error
        return (
            t"no leader answers, and a planned promotion needs both sites: repair the link; if the other site is lost, "
            t"run {action('cluster promote', site, force=True)}"
        )

    def _has_ended(self, site: str) -> bool:
        """Return whether a member of the site leads, only that site votes, and this member has applied both."""
        applied, configuration = self._replica.applied_configuration, self._configuration
        if applied is None or applied[1] != configuration or self._raft.applied_term is None:
            return False
        is_leading = self._replica.leader_id in configuration.ids_in(site)
        return is_leading and configuration.primary_site == site and not configuration.is_moving_votes

    async def _wait_for_end(self, site: str, advice: Message) -> None:
        has_begun = False
        with trio.move_on_after(END_SECONDS):
            while not self._has_ended(site):
                primary_site = self._configuration.primary_site
                if has_begun and primary_site != site:
                    raise OutcomeUnknown(f"this promotion has not ended, because {primary_site} is the primary again")
                has_begun |= primary_site == site
                await trio.sleep(_POLL_SECONDS)
            return
        raise OutcomeUnknown(t"the promotion has not ended within {END_SECONDS:g} s; {advice}")

    def _find_position(self) -> Position:
        log, machine, now = self._raft.log, self._replica.machine, trio.current_time()
        state = machine.state
        leader_id = state.leader_id if machine.hears_leader(now) else ""
        if state.role is Role.CANDIDATE and machine.is_outdated:
            leader_id = state.node_id  # a second command waits for this era, instead of ordering a further one
        return Position(
            last_term=log.last_term,
            last_index=log.last_index,
            stamp_ms=self._replica.last_stamp_ms,
            leader_id=leader_id,
            silent_seconds=None if state.leader_message_at == -inf else now - state.leader_message_at,
            can_lead=machine.can_lead() and state.configuration is not None,
            is_outdated=machine.is_outdated,
            term=machine.current_term,
            configuration=state.configuration,
        )

    async def _handle_take_over(self, peer: Identity, question: TakeOver) -> Done:
        await self._take_over(question.after_term)
        return Done()

    async def _take_over(self, after_term: int) -> None:
        """Campaign for one era. Commands that have seen the same terms name the same era, so only one begins."""
        machine, configuration = self._replica.machine, self._configuration
        site = configuration.site_of(self._replica.node_id)
        term = find_first_term(after_term, site, configuration.sites)
        with trio.move_on_after(BEGIN_SECONDS):
            while machine.current_term < term:
                self._raft.take_over(term, configuration.ids_in(site))
                await trio.sleep(_RETRY_SECONDS)
        if machine.current_term < term:
            machine.cancel_takeover()
        has_begun = machine.current_term >= term and find_owner(machine.current_term, configuration.sites) == site
        if not has_begun and self._find_position().leader_id not in configuration.ids_in(site):
            raise MembershipRefused(
                t"the members of the site have not voted for the promotion, because they hear a leader again or do not "
                t"reach each other: see {_LIST}, and try again"
            )


@contextmanager
def _refusing() -> Iterator[None]:
    try:
        yield
    except MembershipChangeError as error:
        raise MembershipRefused(str(error)) from None
