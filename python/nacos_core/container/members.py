"""The members of the cluster, according to the settings for Nacos. A node meant for a cluster never runs alone."""

import hashlib
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from nacos_core.consensus.peers.addresses import Member, parse_member
from nacos_core.container.authentication import IDENTITY, TOKEN
from nacos_core.container.documents import read_lines
from nacos_core.container.sources import Rank, Setting, Sources, existing
from nacos_core.errors import SettingsError
from nacos_core.settings.parsers import parse_switch

_PUBLISHED: Final = ("SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=")
"""Beginnings of tokens in the documentation of Nacos, which are no secrets."""
_HARMLESS: Final = re.compile(r"nacos(coremember(meta|failaccesscnt)|memberchangeevent|coreaddressserverretry)")
_ABOUT_MEMBERS: Final = re.compile(
    r"nacos(core)?(member|cluster|peer|replica|seed|nodes|join|servers|serverlist|addressserver)|memberlist"
)


class _MemberList(NamedTuple):
    """A setting or file that lists members."""

    place: str
    entries: list[str]


def translate_members(
    sources: Sources,
    own: Mapping[str, str],
    notes: list[str],
    *,
    port: str,
    is_own_host: Callable[[str], bool],
    has_authentication: bool,
) -> dict[str, str]:
    """Return the settings of this server that make it a member; none for a single node.

    Args:
        own: the given settings of this server, by the names of their variables without the prefix.

    Raises:
        SettingsError: a cluster is asked for, but its members are unknown or do not include this container.
    """
    # Reading a setting marks it as understood, so all are read before any decision.
    own_name = sources.first("nacos.server.ip") or sources.first("nacos.inetutils.ip-address")
    lists = _read_lists(sources)
    signs = [*_signs_in_modes(sources), *_signs_in_lookups(sources), *_signs_of_images(sources)]
    lookup = _other_lookup(sources, has_list=bool(lists))
    unknown = _find_unknown(sources)
    if standalone := _standalone(sources):
        _note_ignored([each.place for each in lists] + unknown, standalone, notes)
        return {}
    if unknown:
        raise SettingsError(
            f"{', '.join(unknown)}: unknown setting about members. Correct or remove it: NACOS_SERVERS lists them"
        )
    if _has_own_membership(sources, own, has_list=bool(lists)):
        return {}
    if lookup:
        raise SettingsError(f"{lookup}: this server asks no address server. List the members in NACOS_SERVERS instead")
    if not lists:
        _check_no_cluster_is_meant(signs)
        return {}

    members = _choose_members(sources, lists, port, notes)
    chosen = {"CLUSTER": ",".join(map(str, members))}
    identity, found = _find_self(sources, own_name, members, port, is_own_host)
    if len(found) == 1:
        chosen["ADVERTISE"] = found[0].name
    elif "ADVERTISE" not in own:
        raise SettingsError(
            f"{lists[0].place}: {len(found)} of the members {chosen['CLUSTER']} are {identity}; exactly one must be"
        )
    if own.keys().isdisjoint(("CLUSTER_SECRET", "CLUSTER_SECRET_FILE")):
        chosen["CLUSTER_SECRET"] = _derive_secret(sources, has_authentication=has_authentication)
    return chosen


def _read_lists(sources: Sources) -> list[_MemberList]:
    """Return the lists that have members, in the order of their precedence."""
    found = [_MemberList(place, text.replace(",", " ").split()) for place, text in _lists(sources)]
    return [each for each in found if each.entries]


def _find_unknown(sources: Sources) -> list[str]:
    """Return the settings that seem to concern members, and that nothing has read so far."""
    sources.matching(_HARMLESS)
    return [str(each) for each in sources.matching(_ABOUT_MEMBERS) if each.text]


def _note_ignored(places: list[str], standalone: str, notes: list[str]) -> None:
    if places:
        notes.append(f"{', '.join(places)}: ignored, because {standalone} asks for a single node")


def _has_own_membership(sources: Sources, own: Mapping[str, str], *, has_list: bool) -> bool:
    """Return whether the settings of this server decide on its members, instead of those for Nacos."""
    if "NACOS_CORE_CLUSTER" in sources.environment:
        return True
    if not has_list:
        return "JOIN" in own or "CLUSTER" in own
    return "JOIN" in own and not is_standby(own.get("STANDBY"))


def _check_no_cluster_is_meant(signs: list[str]) -> None:
    if signs:
        raise SettingsError(
            f"a cluster is asked for by {', '.join(signs)}, but no members are listed, so each node would have its "
            "own data. List all members in NACOS_SERVERS or use the Helm chart (docs/guides/kubernetes.md); "
            "MODE=standalone starts a single node"
        )


def _choose_members(sources: Sources, lists: list[_MemberList], port: str, notes: list[str]) -> list[Member]:
    """Return the members of the first list, and note the other lists that differ from it."""
    first, *others = lists
    for other in others:
        if set(other.entries) != set(first.entries):
            notes.append(f"{other.place}: ignored, {first.place} lists the members")
    members = list(dict.fromkeys(_parse(entry, port, first.place) for entry in first.entries))
    if len(members) == 1 and _has_replicas(sources):
        raise SettingsError(f"{first.place} lists one member, but NACOS_REPLICAS asks for more: list all members")
    return members


def _find_self(
    sources: Sources, own_name: Setting | None, members: list[Member], port: str, is_own_host: Callable[[str], bool]
) -> tuple[str, list[Member]]:
    """Return how this container was identified, for an error, and the members that it may be."""
    if own_name is None:
        identity = "this container"
        found = [each for each in members if is_own_host(each.host)]
    else:
        host = _parse(sources.value(own_name), port, str(own_name)).host
        identity = f"{own_name}={host}"
        found = [each for each in members if each.host == host]
    if len(found) > 1:  # several members share this host
        found = [each for each in found if str(each.port) == port]
    return identity, found


def is_standby(switch: str | None) -> bool:
    """Return whether ``--standby`` is on. Such a node has the list of its own site, and joins the other site."""
    try:
        return switch is not None and parse_switch(switch)
    except ValueError:  # the flag has no value; the node reports an invalid one
        return True


def _standalone(sources: Sources) -> str:
    """Return the setting that asks for a single node, if any. Nacos takes it only from the options of Java."""
    mode = sources.environment.get("MODE", "").strip().lower()
    if mode not in ("", "standalone", "cluster"):
        raise SettingsError(f"MODE = {mode!r}: must be standalone or cluster")
    if mode == "standalone":
        return "MODE=standalone"
    for each in sources.find("nacos.standalone"):
        if each.is_certain and Rank.LAST_JAVA_OPTION <= each.rank <= Rank.TOOL_OPTION:
            return str(each) if sources.value(each).lower() == "true" else ""
    return ""


def _lists(sources: Sources) -> Iterator[tuple[str, str]]:
    """Yield the places that may list members with their texts, in the order of their precedence."""
    for each in sources.find("nacos.servers"):
        yield str(each), sources.value(each)
    for home in sources.homes:
        for path in existing(home / "conf", ["cluster.conf"]):
            yield str(path), " ".join(line.partition("#")[0] for line in read_lines(path))
    for each in sources.find("nacos.member.list"):
        yield str(each), sources.value(each)


def _signs_in_modes(sources: Sources) -> Iterator[str]:
    """Yield the settings that ask for a cluster by a mode, several addresses or a number of replicas."""
    if sources.environment.get("MODE", "").strip().lower() == "cluster":
        yield "MODE=cluster"
    yield from (str(each) for each in sources.find("nacos.mode", "nacos.run.mode") if each.text.lower() == "cluster")
    # One address may be meant for clients that share the variables.
    yield from (str(each) for each in sources.find("nacos.server") if re.search(r"[\s,;]", each.text))
    yield from (str(each) for each in sources.find("rnacos.raft.join.addr") if each.text)
    if _has_replicas(sources):
        yield "NACOS_REPLICAS"


def _signs_in_lookups(sources: Sources) -> Iterator[str]:
    """Yield the settings of Nacos that only the members of a cluster need."""
    yield from (str(each) for each in sources.find("nacos.standalone") if sources.value(each).lower() != "true")
    for name in ("embedded.storage", "nacos.core.member.lookup.type"):
        if (setting := sources.first(name)) and sources.value(setting).lower() != "false":
            yield str(setting)
    yield from (str(each) for each in sources.find("nacos.servers"))


def _signs_of_images(sources: Sources) -> Iterator[str]:
    """Yield the variables and files with which images and charts of Nacos find the members."""
    environment = sources.environment
    if "CLUSTER_CONF" in environment:
        yield "CLUSTER_CONF"
    has_peer_finder = "SERVICE_NAME" in environment and any(
        name in environment for name in ("DOMAIN_NAME", "POD_NAMESPACE", "PREFER_HOST_MODE")
    )
    if has_peer_finder:
        yield "SERVICE_NAME of the peer finder"
    for home in sources.homes:
        yield from map(str, existing(home / "conf", ["cluster.conf"]) + existing(home / "plugins", ["peer-finder"]))


def _has_replicas(sources: Sources) -> bool:
    setting = sources.first("nacos.replicas")
    return setting is not None and sources.value(setting) != "1"


def _other_lookup(sources: Sources, *, has_list: bool) -> str:
    """Return the setting that makes Nacos ask an address server, if any."""
    kind = sources.first("nacos.core.member.lookup.type")
    if kind is not None:
        return "" if sources.value(kind).lower() == "file" else str(kind)
    server = sources.first("address.server.domain", "address.server.port", "address.server.url")
    return "" if server is None or has_list else str(server)


def _parse(text: str, port: str, source: str) -> Member:
    """Parse ``host``, ``host:port`` or ``host:port?raft_port=...``."""
    address = text.partition("?")[0]
    if address.count(":") > 1 and "[" not in address:
        address = f"[{address}]"
    try:
        return parse_member(address if ":" in address.rpartition("]")[2] else f"{address}:{port}")
    except SettingsError as error:
        raise SettingsError(t"{source}: {error}") from None


def _derive_secret(sources: Sources, *, has_authentication: bool) -> str:
    """Derive the secret of the members from the values that all servers of a Nacos cluster share.

    The member list is not one of these values: it differs between members while the cluster grows.
    Without authentication, every client can change everything anyway, so the secret need not be strong there.
    The variables count first, because members of version 0.1.0 know only them.
    """
    names = ("NACOS_AUTH_TOKEN", "NACOS_AUTH_IDENTITY_KEY", "NACOS_AUTH_IDENTITY_VALUE")
    shared = [sources.environment.get(name, "").strip() for name in names]
    if has_authentication and not _is_secret(shared[0]):
        token = sources.first(*TOKEN)
        shared = [sources.value(each) if each else "" for each in (token, *map(sources.first, IDENTITY))]
        if not _is_secret(shared[0]):
            problem = f"{token} is published in the documentation of Nacos" if token else "NACOS_AUTH_TOKEN is missing"
            raise SettingsError(
                f"{problem}, so any host could join the cluster: give all members the same random value, or "
                "NACOS_CORE_CLUSTER_SECRET"
            )
    return hashlib.sha256("\n".join(shared).encode(errors="backslashreplace")).hexdigest()


def _is_secret(token: str) -> bool:
    return bool(token) and not token.startswith(_PUBLISHED)
