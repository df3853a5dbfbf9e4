"""Proposes the narrowest roles that meet the needs of a report."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import count, takewhile
from typing import TypeAlias

from nacos_core.common.names import Key
from nacos_core.features.access.sightings import Sighting, name_resource
from nacos_core.features.accounts.rules import AccountRefused, check_permission
from nacos_core.features.accounts.state import PERMISSIONS_PER_ROLE_MAX, Accounts
from nacos_core.results.access import ProposedRole
from nacos_core.results.accounts import Right

type Need = tuple[str, str, Key]
"""Action, kind and key."""
Stage: TypeAlias = tuple[str, ...]
"""The namespaces of an application at one address. Each stage gets a user, so no laptop can write in production."""


def propose_roles(sightings: Sequence[Sighting], accounts: Accounts) -> Iterator[ProposedRole]:
    """Yield a role for each stored user, and for each application without one. No name exists yet."""
    needs: defaultdict[tuple[str, str, Stage], set[Need]] = defaultdict(set)
    stages = _find_stages(sightings)
    for each in sightings:
        owner = "" if each.user else each.application or f"app-{each.address}"
        needs[each.user, owner, stages.get(each.client, ())].add((each.action, each.kind, each.key))
    stages_count = Counter(owner for _, owner, _ in needs)
    users, networks = set(accounts.users()), _find_networks(accounts)
    roles: set[str] = set()
    for (user, owner, stage), own in sorted(needs.items()):
        is_grantable = not user or (accounts.password_hash(user) is not None and user not in accounts.disabled)
        if is_grantable and (rights := list_rights(own)):
            wanted = "-".join((owner, *stage)) if stages_count[owner] > 1 else owner
            users.add(name := user or _choose_name(wanted, users.__contains__))
            roles.add(role := _choose_name(f"{name}-role", lambda it: it in roles or accounts.has_role(it)))
            yield ProposedRole(role, name, not user, rights, sorted(networks[user]))


def _find_stages(sightings: Sequence[Sighting]) -> dict[tuple[str, str, str], Stage]:
    """Return the stage of each client without a user."""
    found: defaultdict[tuple[str, str, str], set[str]] = defaultdict(set)
    for each in sightings:
        if not each.user:
            found[each.client].add(each.key[0])
    return {client: tuple(sorted(namespaces)) for client, namespaces in found.items()}


def list_rights(needs: set[Need]) -> list[Right]:
    """Return exact permissions. If one role cannot hold them, the largest families of names become patterns."""
    joined: set[Need] = set()
    for action, kind, key in filter(_is_grantable, needs):
        is_both = action in ("r", "w") and {("r", kind, key), ("w", kind, key)} <= needs
        joined.add(("rw" if is_both else action, kind, key))
    for shared_count in (2, 1):  # first within a group, then within a namespace
        families: defaultdict[tuple[str, ...], list[Need]] = defaultdict(list)
        for action, kind, key in sorted(joined):
            families[action, kind, *key[:shared_count]].append((action, kind, key))
        for family in sorted(families.values(), key=len, reverse=True):
            if len(joined) > PERMISSIONS_PER_ROLE_MAX:
                namespace, group, name = map(_cover, zip(*(key for *_, key in family), strict=True))
                joined.difference_update(family)
                joined.add((*family[0][:2], (namespace, group, name)))
    return [Right(name_resource(kind, key), action) for action, kind, key in sorted(joined)]


def _cover(names: tuple[str, ...]) -> str:
    equal = takewhile(lambda letters: len({*letters}) == 1, zip(*names, strict=False))
    start = "".join(letters[0] for letters in equal)
    return start if len({*names}) == 1 else f"{start.rstrip('*')}*"


def _is_grantable(need: Need) -> bool:
    """Return False for a need that no permission names, or that spans namespaces. Clients choose these texts."""
    action, kind, key = need
    try:
        check_permission(name_resource(kind, key), action)
    except AccountRefused:
        return False
    return re.fullmatch(r"\w[^*:]*", key[0]) is not None and "".join(key).isprintable()


def _find_networks(accounts: Accounts) -> defaultdict[str, set[str]]:
    """Return the networks of each user's limited roles."""
    limited, found = accounts.role_networks(), defaultdict[str, set[str]](set)
    for role, user in accounts.bindings():
        if role in limited:
            found[user].update(limited[role].split(","))
    return found


def _choose_name(wanted: str, is_taken: Callable[[str], bool]) -> str:
    plain = re.sub(r"[^\w.]+", "-", wanted).strip("-")[:50] or "app"
    names = (plain if number == 1 else f"{plain}-{number}" for number in count(1))
    return next(each for each in names if not is_taken(each))
