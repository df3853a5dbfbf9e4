"""Where members and votes belong: a cluster has at most two sites, and only members of the primary get a vote."""

from collections.abc import Set

from msgspec.structs import replace

from nacos_core.consensus.raft.configuration import (
    AddMember,
    Configuration,
    DemoteMember,
    EnrolMember,
    Member,
    MemberChange,
    MembershipChangeError,
    PlaceMember,
    PromoteMember,
    PromoteSite,
    RemoveMember,
)
from nacos_core.consensus.raft.policy import Policy


class Placement(Policy):
    """The policy of all nodes. It changes nothing in a cluster without sites."""

    def admit(self, configuration: Configuration, change: MemberChange, ready_ids: Set[str]) -> MemberChange:
        """See ``Policy``."""
        match change:
            case AddMember(member):
                return AddMember(place(configuration, member))
            case EnrolMember(node_id) | PromoteMember(node_id):
                if configuration.is_standby(member := configuration.require(node_id)):
                    raise MembershipChangeError(
                        f"{member.address} is in the standby site, which gets its votes by `nacos-core cluster promote "
                        f"{member.site}`"
                    )
            case DemoteMember(node_id):
                if not configuration.is_standby(configuration.require(node_id)):
                    raise MembershipChangeError(f"node {node_id} must keep its vote")
            case RemoveMember(node_id):
                if configuration.is_moving_votes and configuration.ids_in(configuration.primary_site) == (node_id,):
                    raise MembershipChangeError(f"node {node_id} is the only member of the site that is being promoted")
            case PlaceMember(node_id, site):
                address = configuration.require(node_id).address
                if (known := configuration.site_of(node_id)) not in ("", site):
                    raise MembershipChangeError(f"{address} is in the site {known}, not in {site!r}: check its `site`")
            case PromoteSite(site):
                check_promotion(configuration, site, ready_ids)
        return change

    def find_leaving_voters(self, configuration: Configuration, live_ids: Set[str]) -> list[str]:
        """Return the voters of the former primary site, once a live majority of the new one has its votes."""
        primary, voters = configuration.ids_in(configuration.primary_site), configuration.voters
        if 2 * sum(each in live_ids and each in voters for each in primary) <= len(primary):
            return []
        return [each for each in voters if each not in primary]


def check_site(configuration: Configuration, site: str) -> None:
    """Raise MembershipChangeError unless a site has members."""
    if not configuration.primary_site:
        raise MembershipChangeError(
            "this cluster has no sites: start its members with the setting `site`, and add a standby"
        )
    if site not in configuration.sites:
        raise MembershipChangeError(f"no member is in the site {site!r}: {_name_sites(configuration)}")


def check_promotion(configuration: Configuration, site: str, ready_ids: Set[str]) -> None:
    """Raise MembershipChangeError unless a majority of a site is ready for a planned promotion."""
    check_site(configuration, site)
    node_ids = configuration.ids_in(site)
    unfit = sorted(configuration.require(each).address for each in node_ids if each not in ready_ids)
    if 2 * len(unfit) >= len(node_ids):
        raise MembershipChangeError(
            f"the site {site} has no majority that answers and has caught up: wait for {', '.join(unfit)}, or start "
            "them"
        )


def place(configuration: Configuration, member: Member) -> Member:
    """Return a new member with the part that its site gives it. Only a learner may begin a new site.

    Raises:
        MembershipChangeError: its site does not fit.
    """
    site, sites = member.site, _name_sites(configuration)
    if not site:
        if configuration.primary_site:
            raise MembershipChangeError(f"a new member needs the setting `site`: {sites}")
        return member
    if site in configuration.sites:
        return replace(member, part="joining" if site == configuration.primary_site else "learner")
    if configuration.standby_site:
        raise MembershipChangeError(f"{site!r} would be a third site, so check its `site`: {sites}")
    if member.part != "learner":
        raise MembershipChangeError(f"no member is in the site {site!r}: {sites}. Check its `site`, or set `standby`")
    if unnamed := [each.address for each in configuration.members if not each.site]:
        raise MembershipChangeError(
            f"a standby needs a named primary site: first restart {', '.join(unnamed)} with the setting `site`"
        )
    return member


def _name_sites(configuration: Configuration) -> str:
    standby = f" and the standby site is {configuration.standby_site}" if configuration.standby_site else ""
    return f"the primary site is {configuration.primary_site}{standby}"
