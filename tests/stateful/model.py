"""The model: the stored items, and what each change means to do to them. It knows no server.

An item is a dictionary of keys. A change names only the keys that its author means, and sets them when it takes effect.
So the server differs from the model as soon as a change touches any other key.
"""

import re
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import NamedTuple

ADMIN, RESTRICTED = USERS = "nacos", "bob"
NAMESPACES = ("dev", "prod")
NAMES = ("a.yaml", "b.yaml")
CONTENT_KEYS = ("x", "y", "host", "password")
RETENTION = timedelta(days=30)
MASKED_TEXTS_COUNT = 10
MASKED_LENGTH_MIN = 6
_COMMENT = "# 订单服务: long enough to be stored as a patch\n" * 6
_REFERENCE = re.compile(r"\$\{\{ (?:(\w+)/)?([\w.-]+) \}\}")


class Item(NamedTuple):
    """A `config` has the keys of a content and `description`. Its `gray` release has `percent` in place of that.

    A `value` has `text`, `is_secret` and `shared_with`.
    """

    kind: str
    namespace: str
    name: str

    def twin(self, kind):
        return self._replace(kind=kind)


_DEFAULTS = {"config": {"description": ""}, "gray": {}, "value": {"is_secret": False, "shared_with": ()}}


def require(holds, promise, *details):
    assert holds, "\n".join([f"broken promise: {promise}", *map(repr, details)])


def content_of(keys):
    return {name: keys[name] for name in CONTENT_KEYS}


def render(keys):
    return "".join(f"{name}: {keys[name]}\n" for name in CONTENT_KEYS) + _COMMENT


def parse(text):
    keys = dict(line.split(": ") for line in text.splitlines()[: len(CONTENT_KEYS)])
    assert render(keys) == text
    return keys


def find_references(item, keys):
    """Return the value that each key of a template refers to."""
    matches = {name: _REFERENCE.fullmatch(text) for name, text in (keys or {}).items() if name in CONTENT_KEYS}
    return {name: Item("value", match[1] or item.namespace, match[2]) for name, match in matches.items() if match}


def is_template(keys):
    return any(_REFERENCE.fullmatch(keys.get(name, "")) for name in CONTENT_KEYS)


def fill(items, item):
    """Return the content that applications get."""
    texts = {name: items[value]["text"] for name, value in find_references(item, items[item]).items()}
    return content_of(items[item]) | texts


def lacks_a_value(items):
    return any(
        value not in items or item.namespace not in (value.namespace, *items[value]["shared_with"])
        for item, keys in items.items()
        for value in find_references(item, keys).values()
    )


def may_write(user, item):
    return user == ADMIN or item.namespace == "dev" or item.name == "a.yaml"


@dataclass(eq=False)
class Change:
    action: str
    meant: dict
    """The keys that it sets in each item. None removes the item."""
    base: dict = field(default_factory=dict)
    """The keys from which it was computed. It may take effect only while they are the same."""
    source: Change | None = field(default=None, repr=False)
    """The change that it takes back, whose old version it restores, or whose release it promotes."""
    user: str = ADMIN
    terms: dict = field(default_factory=dict)
    id: str = ""
    state: str = ""
    time: datetime | None = None
    """When it was requested, and later when it took effect."""
    before: dict = field(default_factory=dict, repr=False)
    """All items at that time."""
    after: dict = field(default_factory=dict, repr=False)
    """The items that it has changed."""
    is_approved: bool = False
    ends_rollout: bool = False
    is_disturbed: bool = False
    """Something has happened since its request that may keep it from taking effect."""
    builds_on: list = field(default_factory=list, repr=False)

    @property
    def at(self):
        return self.terms.get("at")

    @property
    def is_rolling(self):
        return self.state in ("running", "waiting", "paused")

    def follows(self, other):
        """Return whether this is a change of a key that must stay valid when another change sets another key."""
        if self.action != "set_key" or other.action not in ("set_key", "edit") or "steps" in self.terms | other.terms:
            return False
        return all(keys.keys().isdisjoint(other.meant.get(item, ())) for item, keys in self.meant.items())

    def apply_to(self, items):
        result = dict(items)
        for item, keys in self.meant.items():
            if keys is not None:
                result[item] = result.get(item, _DEFAULTS[item.kind]) | keys
                continue
            result.pop(item, None)
            if item.kind == "config":
                result.pop(item.twin("gray"), None)
        return result

    def list_changed(self, items):
        """Return those of its items that it would change."""
        result = self.apply_to(items)
        return [item for item in self.meant if result.get(item) != items.get(item)]

    def find_shown(self, item):
        """Return the version that its event shows: the one before it, or the first one."""
        return self.before.get(item, self.after[item])

    def has_base(self, items):
        return all(
            item not in items if keys is None else item in items and keys.items() <= items[item].items()
            for item, keys in self.base.items()
        )


class Model:
    def __init__(self):
        self.items = {}
        self.open = []
        self.done = []
        self.is_protected = False
        """Whether changes of prod need a review."""
        self.secret_texts = defaultdict(list)

    def list_items(self, kind):
        return sorted(item for item in self.items if item.kind == kind)

    def is_secret(self, item):
        return self.items.get(item, {}).get("is_secret", False)

    def was_secret_since(self, change, item):
        later = self.done[self.done.index(change) :]
        return any((each.after.get(item) or {}).get("is_secret") for each in later)

    def find_start(self, release):
        """Return the change that began a gray release. One that returns after a stop is as old as its content."""
        start, formal, config = None, [], release.twin("config")
        for change in reversed(self.done):
            formal += (content_of(items[config]) for items in (change.before, change.after) if items.get(config))
            if start is not None and release in change.before:  # this change has ended an earlier one
                content = content_of(start.after[release])
                if content_of(change.before[release]) != content or content in formal:
                    break
                start = None
            elif start is None and release not in change.before:
                start = change
        return start

    def list_masked_texts(self, namespace):
        own = [texts for item, texts in self.secret_texts.items() if item.namespace == namespace]
        return {text for texts in own for text in texts[-MASKED_TEXTS_COUNT:] if len(text) >= MASKED_LENGTH_MIN}

    def find_scope(self, change):
        """Return the items of a change, with their releases, the values that they use, and the users of its values."""
        scope = {*change.meant, *change.base}
        for items in (self.items, change.before, change.meant):
            for item, keys in items.items():
                values = set(find_references(item, keys).values())
                if item in change.meant or values & change.meant.keys():
                    scope |= {item, *values}
        return scope | {item.twin(kind) for item in scope if item.kind != "value" for kind in ("config", "gray")}

    def list_overlapping(self, change):
        scope, others = self.find_scope(change), {it: self.find_scope(it) for it in self.open if it is not change}
        shared = {other: scope & its_scope for other, its_scope in others.items()}
        # Two templates do not meet by using one value.
        return [
            other
            for other, items in shared.items()
            if any(it.kind != "value" or it in change.meant or it in other.meant for it in items)
        ]

    def foresee(self, change):
        """Return the states that a change may meet: the present one, and those after the changes before its time."""
        states = [self.items]
        earlier = [it for it in self.open if change.at and (it.is_rolling or (it.at and it.at < change.at))]
        earlier.sort(key=lambda it: (not it.is_rolling, it.at or it.time))
        certain = [it for it in earlier if it.state != "open" or it.user == change.user]
        for changes in (certain, [it for it in certain if it.state != "open" or "review" in it.terms]):
            items = self.items
            for other in changes:
                if all(item in items for item, keys in other.base.items() if keys is not None):
                    states.append(items := other.apply_to(items))
        return states

    def reaches_protection(self, change):
        """Return whether a change alters a protected configuration, also through a value."""
        result = change.apply_to(self.items)
        return self.is_protected and any(
            self.items.get(item) != result.get(item) or fill(self.items, item) != fill(result, item)
            for item in self.items | result
            if item.namespace == "prod" and item.kind != "value"
        )

    def add(self, change):
        overlapping = self.list_overlapping(change)
        if change.at:
            change.builds_on = [it for it in overlapping if it.is_rolling or (it.at and it.at < change.at)]
        # Steps and reviews may wait for a person, and so be late.
        change.is_disturbed = any(it.is_disturbed or it.terms.keys() != {"at"} for it in change.builds_on)
        if change.user == RESTRICTED and change.builds_on:  # the right to use a secret is checked again at its time
            scope = self.find_scope(change)
            met = (items[item] for items in self.foresee(change) for item in scope & items.keys())
            change.is_disturbed |= any(keys.get("is_secret") for keys in met)
        self.outdate_unapproved(change)
        if "steps" in change.terms:
            for other in overlapping:
                other.is_disturbed = True
                change.is_disturbed |= "steps" in other.terms
        self.open.append(change)

    def outdate_unapproved(self, change):
        """A request keeps nobody from scheduling an earlier change until it is approved."""
        for other in self.list_overlapping(change):
            if other.state == "open" and change.at and other.at and change.at < other.at:
                other.is_disturbed = True
                self.disturb_successors(other)

    def disturb_successors(self, change):
        for other in self.open:
            if change in other.builds_on:
                other.is_disturbed = True
                self.disturb_successors(other)

    def disturb_others(self, change):
        for other in self.list_overlapping(change):
            if change not in other.builds_on and not other.follows(change):
                other.is_disturbed = True
                self.disturb_successors(other)

    def commit(self, change, now):
        self.disturb_others(change)
        change.time, change.before, self.items = now, self.items, change.apply_to(self.items)
        for item in change.meant:
            # Each write of a secret counts, because "unchanged" would confirm a guess.
            if self.items.get(item) != change.before.get(item) or self.is_secret(item):
                change.after[item] = self.items.get(item)
            if self.is_secret(item):
                self.secret_texts[item].append(self.items[item]["text"])
        if not change.after:  # the removal of a missing configuration still ends its release
            change.after = dict.fromkeys(change.before.keys() - self.items.keys())
        if change.after:
            self.done.append(change)
