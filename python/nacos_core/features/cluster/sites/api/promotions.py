"""Endpoints of the sites: which is the primary, how far the standby is behind, and promotions."""

from typing import Final

from nacos_core.errors import MembershipRefused, OutcomeUnknown
from nacos_core.features.cluster.sites.held_work import list_open_work
from nacos_core.features.cluster.sites.tasks.promotions import SitePromotions, Successor
from nacos_core.results.cluster import Promotion, Sites, StandbyLag
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag, text

_PATH: Final = "/nacos/v3/admin/core/cluster/sites"


@endpoint(GET(_PATH, "/nacos/v3/console/core/cluster/sites"), access="reader", response=Sites)
async def get_sites(call: Call) -> Sites:
    """Return the primary and the standby site, with the lag of each member of the standby."""
    await call.context.standing.update_lags()
    cluster, lags = call.context.cluster, call.context.standing.lags()
    configuration = cluster.configuration
    standbys = sorted((each for each in configuration.members if each.node_id in lags), key=lambda each: each.address)
    return Sites(
        primary=configuration.primary_site,
        standby=configuration.standby_site,
        own=configuration.site_of(cluster.node_id),
        is_promoting=configuration.is_moving_votes or cluster.is_outdated,
        lags=[
            StandbyLag(each.node_id, each.address, lags[each.node_id].entries_count, lags[each.node_id].seconds)
            for each in standbys
        ],
    )


class PromotedSite(Parameters):
    site: str = text("site", "Name of the site.", required=ALWAYS)
    is_forced: bool = flag("force", "Go on without the other site, and without the changes that only it has.")
    is_dry_run: bool = flag("dryRun", "Only check, and return what would be missing.")


@endpoint(POST(f"{_PATH}/promote"), access="administrator", response=Promotion, statuses=(504,))
async def promote_site(call: Call, asked: PromotedSite) -> Promotion:
    """Make a site the primary, and answer when it takes writes."""
    context, site = call.context, asked.site
    if context.cluster.stands_alone:
        raise MembershipRefused("this node stands alone, so it has no sites")
    promotions = context.own(SitePromotions)
    if not promotions.check(site):
        return Promotion(site, is_needed=False)
    successor = await promotions.find_successor(site) if asked.is_forced else None
    result = Promotion(site, is_needed=True) if successor is None else _describe(context, site, successor)
    if asked.is_dry_run:
        if not asked.is_forced:
            await promotions.promote(site, is_dry_run=True)
        return result
    kind = "forced" if asked.is_forced else "planned"
    try:
        await (promotions.force(site, successor) if asked.is_forced else promotions.promote(site))
    except OutcomeUnknown:
        call.note("site.promote", f"site {site}", f"{kind}, not ended")
        raise
    call.note("site.promote", f"site {site}", kind)
    if asked.is_forced:
        result.open_work = list_open_work(context.state)
    return result


def _describe(context: Context, site: str, successor: Successor) -> Promotion:
    position, member = successor.position, context.cluster.configuration.find(successor.node_id)
    silent_seconds = position.silent_seconds
    return Promotion(
        site,
        is_needed=True,
        source="" if member is None else member.address,
        complete_until_ms=position.stamp_ms and context.log_clock.time.date(position.stamp_ms),
        last_contact_ms=None if silent_seconds is None else context.log_clock() - round(silent_seconds * 1000),
        open_work=list_open_work(context.state),
    )
