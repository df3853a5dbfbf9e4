"""Cluster settings, derived from the user's settings and validated."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.addresses import join_address
from nacos_core.common.wording import Parameter, action
from nacos_core.consensus.peers.addresses import Member, find_self, is_loopback_host, parse_member, parse_members
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.state import Timing
from nacos_core.errors import SettingsError, StartError
from nacos_core.settings.table import ADMIN_PASSWORD
from nacos_core.system.secret import SECRET_VARIABLE

if TYPE_CHECKING:
    from nacos_core.settings import Settings

_SECRET: Final = Parameter("cluster_secret", option=SECRET_VARIABLE)


class ClusterSettings(msgspec.Struct, frozen=True):
    """The settings of a node that has peers or may get some."""

    own: Member
    listed: tuple[Member, ...]
    join: Member | None
    site: str = ""
    is_standby: bool = False


def cluster_settings(settings: Settings, *, may_span_machines: bool = True) -> ClusterSettings | None:
    """Return the cluster settings, or None for a single node without a port for peers.

    Raises:
        SettingsError: a setting is invalid or missing.
    """
    _check_standby(settings)
    wants_peers = (settings.cluster, settings.join, settings.advertise, settings.peer_port, settings.site)
    if all(setting is None for setting in wants_peers):
        return None
    if settings.port is None and settings.advertise is None:
        raise SettingsError(t"a node without sockets needs {Parameter('advertise')} to have peers")
    # A standby has the list of its own site, and joins the other site.
    if settings.cluster is not None and settings.join is not None and not settings.standby:
        raise SettingsError(
            t"{Parameter('cluster')} creates a cluster and {Parameter('join')} enters an existing one: give one of them"
        )
    listed = () if settings.cluster is None else parse_members(settings.cluster)
    own = _own(settings) if settings.cluster is None else _find_own_in_list(settings, listed)
    contact = _parse_contact(settings, own)
    members = [*listed, own] if contact is None else [*listed, own, contact]
    _check_links(settings, members, may_span_machines=may_span_machines)
    return ClusterSettings(own, listed, contact, settings.site or "", settings.standby)


def _check_standby(settings: Settings) -> None:
    knows_a_member = settings.join is not None or settings.cluster is not None
    if settings.standby and (settings.site is None or not knows_a_member):
        raise SettingsError(
            t"{Parameter('standby', True)} needs {Parameter('site')} with the name of the standby, and "
            t"{Parameter('join')} with a running member"
        )


def _find_own_in_list(settings: Settings, listed: tuple[Member, ...]) -> Member:
    listed_hosts = {member.host for member in listed}
    host = next((host for host in settings.hosts if host in listed_hosts), settings.hosts[0])
    return find_self(listed, host=host, port=settings.port, advertise=settings.advertise, peer_port=settings.peer_port)


def _parse_contact(settings: Settings, own: Member) -> Member | None:
    """Return the member of ``--join``."""
    if settings.join is None:
        return None
    contact = parse_member(settings.join)
    if contact.name == own.name:
        raise SettingsError(
            t"{Parameter('join', settings.join)} is this node itself: give the address of a member of the existing "
            t"cluster"
        )
    return contact


def _check_links(settings: Settings, members: list[Member], *, may_span_machines: bool) -> None:
    """Raise ``SettingsError`` if these members must not be connected with these settings."""
    if settings.cluster_tls == "required" and settings.cluster_secret is None:
        raise SettingsError(
            t"{Parameter('cluster_tls', 'required')} needs a cluster secret: members derive their keys from it"
        )
    if settings.old_cluster_secret is not None and settings.cluster_secret in (None, settings.old_cluster_secret):
        raise SettingsError(
            t"the old cluster secret needs a different new one: give it with {Parameter('cluster_secret_file')} or "
            t"{_SECRET}"
        )
    if not may_span_machines and not all(is_loopback_host(member.host) for member in members):
        raise SettingsError(
            "a cluster of several Windows machines is not supported, because its durability is untested: run a single "
            "node, or run the members on Linux"
        )
    check_secret(members, settings.cluster_secret)


def raft_timing(settings: Settings) -> Timing:
    """Return the timing of elections. Each timeout is up to twice as long as the shortest one."""
    return Timing(
        election_timeout_min_seconds=settings.election_timeout_ms / 1000,
        election_timeout_max_seconds=2 * settings.election_timeout_ms / 1000,
        heartbeat_seconds=settings.heartbeat_ms / 1000,
    )


def check_common_password(settings: Settings) -> None:
    """Refuse to create a cluster whose members would each generate a password of the administrator.

    Raises:
        SettingsError: authentication is on, and the password is not set.
    """
    if settings.auth and settings.admin_password is None:
        text = "a new cluster with authentication needs the password of nacos"
        raise SettingsError(t"{text}: set the same {ADMIN_PASSWORD} for all members")


def check_single_node_log(configuration: Configuration | None, data: object) -> None:
    """Refuse to start a cluster member without a port for peers.

    It would wait for a leader for ever without any message.

    Raises:
        StartError: the log in this folder belongs to a cluster with several members.
    """
    if configuration is not None and len(configuration.members) > 1:
        others = ", ".join(member.address for member in configuration.members)
        raise StartError(
            t"{data} belongs to a member of cluster {configuration.cluster_id} ({others}): give "
            t"{Parameter('cluster')}, or {Parameter('advertise')} with the address under which the others find this "
            t"node (in a container: list the members and remove MODE=standalone). If the others are gone for good, "
            t"{action('cluster recover')} makes a single node from this folder"
        )


def _own(settings: Settings) -> Member:
    if settings.port == 0:
        raise SettingsError(
            t"{Parameter('port', 0)} selects a random port that the other members cannot know: give "
            t"{Parameter('port')} a number"
        )
    named = settings.advertise or join_address(settings.hosts[0], settings.port or 0)
    member = parse_member(named)
    if settings.peer_port is None or "@" in named:
        return member
    return Member(member.host, member.port, settings.peer_port)


def check_secret(members: Iterable[Member], secret: bytes | None) -> None:
    """Require a secret unless all members are on this machine.

    Raises:
        SettingsError: there is no secret, and a member is not on a loopback address.
    """
    exposed = [member for member in members if not is_loopback_host(member.host)]
    if secret is None and exposed:
        raise SettingsError(
            t"the member {exposed[0].name} is not on a loopback address and there is no cluster secret: any host could "
            t"join. Give every member the same {Parameter('cluster_secret_file')} (or {_SECRET})."
        )
