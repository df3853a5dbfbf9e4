"""The role of each value of a content. Its own key says most, but other values can name it or refer to it."""

import re
from collections import Counter
from typing import Final, NamedTuple

import msgspec

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.leaf import Leaf
from nacos_core.formats.masking.secret_names import KEY_CHARACTERS_MAX, ROOT, Path, Role, is_secret, is_secret_name

PLACEHOLDER: Final = re.compile(r"\$\{([\w.\-\[\]]++)(?::-?(.*))?\}", re.S)
"""``${NAME}`` or ``${NAME:default}``."""
_NO_VALUES: Final = ("comment", "key")
_FLAGS: Final = ("isSecret", "is_secret")
_is_option = re.compile(r"--[\w.-]++").fullmatch


class Judged(msgspec.Struct, gc=False):
    """A leaf with its role."""

    leaf: Leaf
    role: Role
    place: int
    """Identifies the leaf among the versions of a content."""


def assign_roles(leaves: list[Leaf]) -> list[Judged]:
    """Return the leaves in their order, each with its role and its place."""
    spend(10 + 6 * len(leaves))
    siblings = _Siblings([each for each in leaves if each.kind not in _NO_VALUES])
    judged: list[Judged] = []
    referred: set[int] = set()
    option = ""
    for leaf in leaves:
        if leaf.kind in _NO_VALUES:
            judged.append(Judged(leaf, Role.ORDINARY, hash((leaf.path.identity, leaf.kind))))
            continue
        value, is_option = siblings.judge(leaf), _is_option(leaf.value)
        if option and not is_option and is_secret_name(option):  # `["--password", "..."]`
            value.role = Role.SECRET
        option = leaf.value if is_option else ""
        if value.role is Role.SECRET and (placeholder := PLACEHOLDER.fullmatch(leaf.value)):
            referred.add(ROOT.child(placeholder[1]).identity)
        judged.append(value)
    _follow_references(judged, referred)
    return judged


class Ties(NamedTuple):
    """The paths through which the roles in one piece of a content and those in others can depend on each other."""

    offered: frozenset[int]
    """The sections that it names, and the values that it refers to."""
    used: frozenset[int]


def find_ties(judged: list[Judged]) -> Ties | None:
    """Return the ties of a piece, or None if it may depend on others in a further way."""
    values = [each for each in judged if each.leaf.kind not in _NO_VALUES]
    paths = [each.leaf.path for each in values]
    has_flag = any(each.leaf.value == "true" and each.leaf.path.last_word == "secret" for each in values)
    if (values and _is_option(values[-1].leaf.value)) or has_flag or any(it.last_word == "secrets" for it in paths):
        return None
    placeholders = (PLACEHOLDER.fullmatch(each.leaf.value) for each in values if each.role is Role.SECRET)
    offered = [ROOT.child(each[1]).identity for each in placeholders if each]
    offered += [each.parent.identity for each in paths if each.parent and each.is_name]
    used = [*(each.place for each in values), *(each.identity for each in paths)]
    return Ties(frozenset(offered), frozenset(used + [each.parent.identity for each in paths if each.parent]))


def are_tied(pieces: list[Ties]) -> bool:
    """Return whether a piece uses a path that another one offers."""
    counts = Counter(path for each in pieces for path in each.offered)
    offered = set(counts)
    return any(counts[path] > (path in each.offered) for each in pieces for path in each.used & offered)


class _Siblings:
    """Finds the pairs such as ``name: DB_PASSWORD`` with ``value: ...``, in which one value is the key of another."""

    def __init__(self, values: list[Leaf]) -> None:
        self._names: dict[int, Path] = {}
        """By the section that has a ``name`` or a ``key``: its value as a path."""
        self._with_value: set[int] = set()
        """The paths of the other values, and the sections of those that are called ``value``."""
        self._flagged = _find_flagged(values)
        for each in values:
            path = each.path
            if not path.is_name:
                self._with_value.add(path.identity)
            if path.parent and path.is_name:
                self._names[path.parent.identity] = ROOT.child(each.value[-KEY_CHARACTERS_MAX:])
            elif path.parent:
                self._with_value.add(path.parent.identity)

    def judge(self, leaf: Leaf) -> Judged:
        path = leaf.path
        judged = Judged(leaf, path.role, path.identity)
        # In XML the text of `<property name="password">` has the path of the element itself.
        section = path if path.parent is None or path.identity in self._names else path.parent
        if path.is_name:
            if path.role is Role.KEY and section.identity in self._with_value:  # it names the value beside it
                judged.role = Role.ORDINARY
        elif name := self._names.get(section.identity):
            judged.place = hash((section.unnumbered, name.identity))  # the pair may move within its list
            if path.role is Role.ORDINARY or name.role is Role.SECRET:
                judged.role = name.role
        if not path.is_name and path.parent and path.parent.identity in self._flagged:
            judged.role = Role.SECRET
        if path.last_word == "secrets" and self._names_compose_file(leaf.value):
            judged.role = Role.ORDINARY
        return judged

    def _names_compose_file(self, name: str) -> bool:
        """In Docker Compose, ``secrets`` of a service lists names, and the root has a file for each."""
        return ROOT.child(f"secrets.{name[:KEY_CHARACTERS_MAX]}.file").identity in self._with_value


def _find_flagged(values: list[Leaf]) -> set[int]:
    """Return the sections that have ``isSecret: true`` beside their ``value``, as the inputs of an MCP server do."""
    flags = {each.path.identity for each in values if each.value == "true" and each.path.last_word == "secret"}
    parents = [each.path.parent for each in values if each.path.parent] if flags else []
    return {each.identity for each in parents if any(each.child(name).identity in flags for name in _FLAGS)}


def _follow_references(judged: list[Judged], referred: set[int]) -> None:
    """Make the values secret that a secret repeats by an alias or a placeholder.

    Anchors precede their aliases, so one pass from the end also follows chains of them.
    """
    first_by_last: dict[int, int] = {}
    """The stretches of leaves that secret aliases repeat."""
    first = len(judged)
    for number in reversed(range(len(judged))):
        each = judged[number]
        if number in first_by_last:
            first = min(first, first_by_last[number])
        if (number >= first or each.place in referred) and each.leaf.kind not in _NO_VALUES:
            each.role = Role.SECRET
        repeated = each.leaf.target
        if repeated and is_secret(each.role, "?"):  # any text that is not plainly harmless
            first_by_last[repeated[-1]] = min(repeated[0], first_by_last.get(repeated[-1], number))
