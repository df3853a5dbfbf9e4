"""The members of the cluster, according to the settings for Nacos. A node meant for a cluster never runs alone."""

import hashlib
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from nacos_core.consensus.peers.addresses import Member, parse_member
from nacos_core.container.authentication import IDENTITY, TOKEN
from nacos_core.container.documents import read_lines
from nacos_core.container.sources import Rank, Sources, existing
from nacos_core.errors import SettingsError
from nacos_core.options import parse_switch

_PUBLISHED: Final = ("SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=")
"""Beginnings of tokens in the documentation of Nacos, which are no secrets."""
_HARMLESS: Final = re.compile(r"nacos(coremember(meta|failaccesscnt)|memberchangeevent|coreaddressserverretry)")
_ABOUT_MEMBERS: Final = re.compile(
    r"nacos(core)?(member|cluster|peer|replica|seed|nodes|join|servers|serverlist|addressserver)|memberlist"
)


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
    own_name = sources.first("nacos.server.ip") or sources.first("nacos.inetutils.ip-address")
    lists = [(place, entries) for place, text in _lists(sources) if (entries := text.replace(",", " ").split())]
    signs = list(_signs_of_cluster(sources))
    lookup = _other_lookup(sources, has_list=bool(lists))
    sources.matching(_HARMLESS)
    unknown = [str(each) for each in sources.matching(_ABOUT_MEMBERS) if each.text]
    if standalone := _standalone(sources):
        if ignored := [*(place for place, _ in lists), *unknown]:
            notes.append(f"{', '.join(ignored)}: ignored, because {standalone} asks for a single node")
        return {}
    if unknown:
        raise SettingsError(
            f"{', '.join(unknown)}: unknown setting about members. Correct or remove it: NACOS_SERVERS lists them"
        )
    joins_without_list = "JOIN" in own and not (lists and is_standby(own.get("STANDBY")))
    if "NACOS_CORE_CLUSTER" in sources.environment or joins_without_list or ("CLUSTER" in own and not lists):
        return {}
    if lookup:
        raise SettingsError(f"{lookup}: this server asks no address server. List the members in NACOS_SERVERS instead")
    if not lists:
        if signs:
            raise SettingsError(
                f"a cluster is asked for by {', '.join(signs)}, but no members are listed, so each node would have its "
                "own data. List all members in NACOS_SERVERS or use the Helm chart (docs/guides/kubernetes.md); "
                "MODE=standalone starts a single node"
            )
        return {}
    (source, entries), *others = lists
    notes += [f"{place}: ignored, {source} lists the members" for place, other in others if {*other} != {*entries}]
    members = list(dict.fromkeys(_parse(entry, port, source) for entry in entries))
    if len(members) == 1 and _has_replicas(sources):
        raise SettingsError(f"{source} lists one member, but NACOS_REPLICAS asks for more: list all members")
    chosen = {"CLUSTER": ",".join(map(str, members))}
    if own_name is None:
        place, found = "this container", [each for each in members if is_own_host(each.host)]
    else:
        host = _parse(sources.value(own_name), port, str(own_name)).host
        place, found = f"{own_name}={host}", [each for each in members if each.host == host]
    found = found if len(found) <= 1 else [each for each in found if str(each.port) == port]
    if len(found) == 1:
        chosen["ADVERTISE"] = found[0].name
    elif "ADVERTISE" not in own:
        raise SettingsError(
            f"{source}: {len(found)} of the members {chosen['CLUSTER']} are {place}; exactly one must be"
        )
    if not {"CLUSTER_SECRET", "CLUSTER_SECRET_FILE"} & own.keys():
        chosen["CLUSTER_SECRET"] = _derive_secret(sources, has_authentication=has_authentication)
    return chosen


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


def _signs_of_cluster(sources: Sources) -> Iterator[str]:
    environment = sources.environment
    if environment.get("MODE", "").strip().lower() == "cluster":
        yield "MODE=cluster"
    yield from (str(each) for each in sources.find("nacos.mode", "nacos.run.mode") if each.text.lower() == "cluster")
    # One address may be meant for clients that share the variables.
    yield from (str(each) for each in sources.find("nacos.server") if re.search(r"[\s,;]", each.text))
    yield from (str(each) for each in sources.find("rnacos.raft.join.addr") if each.text)
    if _has_replicas(sources):
        yield "NACOS_REPLICAS"
    yield from (str(each) for each in sources.find("nacos.standalone") if sources.value(each).lower() != "true")
    for name in ("embedded.storage", "nacos.core.member.lookup.type"):
        if (setting := sources.first(name)) and sources.value(setting).lower() != "false":
            yield str(setting)
    yield from (str(each) for each in sources.find("nacos.servers"))
    yield from (name for name in ("CLUSTER_CONF",) if name in environment)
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
        raise SettingsError(f"{source}: {error}") from None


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
