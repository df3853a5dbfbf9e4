"""The steps among which Hypothesis chooses. There are few names and texts, so that changes meet and contents repeat."""

import json
from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import product
from pathlib import Path
from tempfile import mkdtemp

from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    precondition,
    rule,
)

from stateful.model import (
    ADMIN,
    CONTENT_KEYS,
    NAMES,
    NAMESPACES,
    RESTRICTED,
    USERS,
    Change,
    Item,
    content_of,
    is_template,
    parse,
    render,
    require,
)
from stateful.site import CONFIGS, GROUP
from stateful.world import MOMENT, REFUSALS, Way, World

WEEK_HOURS = 7 * 24
SECRETS = ("horse-battery-7", "staple-paper-8")
HOSTS = ("db1", "db1", SECRETS[1], "${{ host }}", "${{ host }}", "${{ dev/host }}")
"""Under this harmless key, a text is masked only if it is that of a secret."""
PASSWORDS = (*SECRETS, *SECRETS, "${{ password }}")
WAYS = [
    *[Way(), Way(overrides=True)] * 4,
    *(Way(hours=hours) for hours in (1, 1, 2, 2, 2, 3 * WEEK_HOURS, 5 * WEEK_HOURS)),
    *(Way(has_review=True, hours=hours) for hours in (0, 0, 2)),
    *(Way(has_steps=True, hours=hours) for hours in (0, 0, 1)),
    Way(has_steps=True, has_review=True),
    *(Way(race_after=reads_count) for reads_count in (1, 1, 2, 5)),
]
ALL_WAYS = [way._replace(user=user) for user in (ADMIN, ADMIN, RESTRICTED) for way in WAYS]

ways = st.sampled_from(ALL_WAYS)
ways_without_steps = st.sampled_from([way for way in ALL_WAYS if not way.has_steps])
configs = st.sampled_from([CONFIGS[0]] * 3 + CONFIGS)
contents = st.sampled_from([dict(zip(CONTENT_KEYS, it, strict=True)) for it in product("12", "12", HOSTS, PASSWORDS)])
values = st.sampled_from([Item("value", *it) for it in product(("dev", *NAMESPACES), ("host", "host", "password"))])
namespaces = st.sampled_from(NAMESPACES)
positions = st.sampled_from([0, 0, 0, 0, 1, 1, 2, 3, 5, 8, 13, -1])
"""A place in a list of the model, usually near its start."""


def pick(listed, position):
    return listed[position % len(listed)]


def opposite(item):
    return item._replace(namespace="prod" if item.namespace == "dev" else "dev")


def needs(kind):
    return precondition(lambda self: self.model.list_items(kind))


class Steps(RuleBasedStateMachine):
    def __init__(self, counts, site):
        super().__init__()
        self.world = World(counts, site)
        self.site, self.model = self.world.site, self.world.model
        self.archives = []
        self.changes_count_for_restart = 20

    @initialize(history_count=st.sampled_from([1, 10]), first=st.tuples(*[contents] * len(CONFIGS)))
    def begin(self, history_count, first):
        self.site.start(history_count)
        for namespace in NAMESPACES:
            self.set_value(Item("value", namespace, "host"), "db1", Way())
            self.set_value(Item("value", namespace, "password"), SECRETS[1], Way())
        for item, content in zip(CONFIGS, first, strict=True):
            self.set(item, content, None, Way())
        self.world.counts.update(sequences=1, steps=-1)  # the invariant also runs after this setup

    def teardown(self):
        self.site.close()

    @invariant()
    def keys_change_only_as_meant(self):
        self.world.compare(self.site.peek_items())
        self.world.counts["steps"] += 1

    def write(self, change, way, send):
        return self.world.write(change, way, send, race=partial(self.interfere, next(iter(change.meant))))

    def interfere(self, item):
        """Change an item, as a colleague does while the client is between two requests."""
        self.world.counts["races"] += 1
        config, host = item.twin("config"), Item("value", item.namespace, "host")
        keys = self.model.items.get(config)
        with self.site.calling_leader():
            if keys is None or keys["host"] == "${{ host }}":
                self.set_value(host, "db3", Way())
            else:
                self.set(config, content_of(keys) | {"y": "3"}, None, Way())

    # --- whole contents

    @rule(item=configs, content=contents, description=st.sampled_from([None, None, "", "one", "two"]), way=ways)
    def set(self, item, content, description, way):
        meant = content if description is None else content | {"description": description}
        options = {"values": is_template(content), "description": description}
        self.write(
            Change("set", {item: meant}),
            way,
            lambda client, **terms: client.config.set(item.name, render(content), **options, **terms),
        )

    @needs("config")
    @rule(position=positions, way=ways)
    def set_again(self, position, way):
        item = pick(self.model.list_items("config"), position)
        self.set(item, content_of(self.model.items[item]), None, way)

    @rule(item=configs, way=ways_without_steps)
    def unset(self, item, way):
        self.write(Change("unset", {item: None}), way, lambda client, **terms: client.config.unset(item.name, **terms))

    def list_events(self):
        return [(it, item) for it in reversed(self.model.done) for item in it.after if item.kind == "config"]

    @precondition(list_events)
    @rule(position=positions, way=ways)
    def roll_back(self, position, way):
        source, item = pick(self.list_events(), position)
        self.write(
            Change("roll_back", {item: source.find_shown(item)}, source=source),
            way,
            lambda client, **terms: client.config.roll_back(item.name, source.id, values=False, **terms),
        )

    @rule(namespace=namespaces, files=st.lists(contents, min_size=1, max_size=len(NAMES)), way=ways)
    def apply(self, namespace, files, way):
        meant = {
            Item("config", namespace, name): it | {"description": ""} for name, it in zip(NAMES, files, strict=False)
        }
        root = Path(mkdtemp(dir=self.site.folder))
        folder = root / "namespaces" / namespace / "configs"
        folder.mkdir(parents=True)
        for item, keys in meant.items():
            (folder / item.name).write_bytes(render(keys).encode())
        metadata = [{"dataId": it.name, "group": GROUP, "values": is_template(keys)} for it, keys in meant.items()]
        (folder / ".metadata.yml").write_text(json.dumps({"metadata": metadata}))
        change = Change("apply", meant)
        for other in self.model.list_overlapping(change):
            other.is_disturbed |= other.action == "apply" and other.user == way.user  # it may be replaced
        self.write(
            change, way, lambda client, **terms: client.config.apply(root, check=False, **terms | {"force": True})
        )

    def pick_namespace(self, position):
        """Return the configurations of a namespace that has some."""
        listed = self.model.list_items("config")
        return {it: self.model.items[it] for it in listed if it.namespace == pick(listed, position).namespace}

    @needs("config")
    @rule(position=positions, namespace=namespaces, way=ways_without_steps)
    def export_and_import(self, position, namespace, way):
        exported, new_file = self.pick_namespace(position), self.site.folder / f"{len(self.archives)}.zip"
        self.site.client(ADMIN, min(exported).namespace).config.export_archive(new_file)
        self.archives.insert(0, (new_file, exported))
        file, exported = pick(self.archives, position)
        # An archive omits an empty description, and an import keeps what the archive omits.
        meant = {
            it._replace(namespace=namespace): keys if keys["description"] else content_of(keys)
            for it, keys in exported.items()
        }
        self.write(
            Change("import", meant),
            way,
            lambda client, **terms: client.config.import_archive(file, policy="overwrite", **terms),
        )

    @needs("config")
    @rule(position=positions, way=ways_without_steps)
    def clone(self, position, way):
        sources = self.pick_namespace(position)
        self.world.write(
            Change("clone", {opposite(item): keys for item, keys in sources.items()}),
            way,
            lambda client, **terms: self.site.clone(way.user, sources, client.namespace, **terms),
        )

    # --- writes that are computed from a content

    @needs("config")
    @rule(position=positions, key=st.sampled_from("xy"), way=ways)
    def edit(self, position, key, way):
        item = pick(self.model.list_items("config"), position)
        seen = content_of(self.model.items[item])
        meant = {key: "2" if seen[key] == "1" else "1"}

        def send(client, **terms):
            stored = client.config.stored(item.name)
            content = parse(stored.content) | meant
            return client.config.set(item.name, render(content), cas_md5=stored.md5, **terms)

        self.write(Change("edit", {item: meant}, base={item: {key: seen[key]}}), way, send)

    @needs("config")
    @rule(position=positions, key=st.sampled_from("xy"), value=st.sampled_from("124"), way=ways)
    def set_key(self, position, key, value, way):
        item = pick(self.model.list_items("config"), position)
        self.world.write(
            Change("set_key", {item: {key: value}}, base={item: {}}),
            way,
            lambda client, **terms: self.site.set_key(way.user, item, key, value, **terms),
        )

    def list_pairs(self):
        return [item for item in self.model.list_items("config") if opposite(item) in self.model.items]

    @precondition(list_pairs)
    @rule(position=positions, key=st.sampled_from(["x", "host", "password"]), way=ways)
    def promote(self, position, key, way):
        item = pick(self.list_pairs(), position)
        source = opposite(item)
        self.write(
            Change("promote", {item: {key: self.model.items[source][key]}}, base={item: {}}),
            way,
            lambda client, **terms: client.config.promote(item.name, [key], source=source.namespace, **terms),
        )

    def list_extractable(self):
        model = self.model
        rolling = [item for change in model.open if change.is_rolling for item in model.find_scope(change)]
        free = [it for it in model.list_items("config") if it.twin("gray") not in (*model.items, *rolling)]
        return [item for item in free if model.items[item]["password"] in SECRETS]

    @precondition(list_extractable)
    @rule(position=positions, way=ways_without_steps)
    def extract(self, position, way):
        item = pick(self.list_extractable(), position)
        text = self.model.items[item]["password"]
        change = Change("extract", {item: {"password": "a reference"}}, base={item: {"password": text}})

        def read_plan(plan):
            (secret,) = plan.values
            namespace, _, name = secret.name.rpartition("/")
            value = Item("value", namespace or item.namespace, name)
            change.meant[item] = {"password": "${{ " + secret.name + " }}"}
            change.base[value] = None if secret.is_new else {"text": text}
            if secret.is_new:
                change.meant[value] = {"text": text, "is_secret": True}
            return True

        line = f"{GROUP}/{item.name}:{CONTENT_KEYS.index('password') + 1}"
        way = way._replace(user=ADMIN)
        self.write(change, way, lambda client, **terms: client.values.extract(only=[line], confirm=read_plan, **terms))

    @rule(position=positions, way=ways)
    def undo(self, position, way):
        self.take_back(pick(self.model.done[::-1], position), way)

    def list_standing(self):
        undos = [it for it in self.model.done if it.action == "undo"]
        cancelled = {*undos, *(it.source for it in undos)}
        return [it for it in self.model.done if it not in cancelled]

    @precondition(list_standing)
    @rule()
    def undo_in_reverse_order(self):
        self.take_back(self.list_standing()[-1], Way())

    def take_back(self, source, way):
        # A release that has ended with its promotion stays ended.
        items = [it for it in source.after if it.kind != "gray"] or source.after
        meant, base = {it: source.before.get(it) for it in items}, {it: source.after[it] for it in items}
        for item in items:  # the secrecy of a value covers its earlier versions
            if meant[item] and self.model.was_secret_since(source, item):
                meant[item] = meant[item] | {"is_secret": True}
            if base[item] and self.model.is_secret(item):
                base[item] = base[item] | {"is_secret": True}
            if keys := self.find_own_keys(item, meant[item], base[item]):
                meant[item] = {key: meant[item][key] for key in keys}
                base[item] = {key: base[item][key] for key in (*keys, "description")}
        self.write(
            Change("undo", meant, base, source), way, lambda client, **terms: client.changes.undo(source.id, **terms)
        )

    def find_own_keys(self, item, before, after):
        """Return the keys to which an undo keeps if others have changed. It needs the same attributes all along."""
        versions = before, after, self.model.items.get(item)
        if item.kind != "config" or not all(versions):
            return []
        has_same_attributes = len({(each["description"], is_template(each)) for each in versions}) == 1
        return [key for key in CONTENT_KEYS if has_same_attributes and before[key] != after[key]]

    # --- values

    @rule(item=values, text=st.sampled_from(["db1", "db2", *SECRETS]), way=ways)
    def set_value(self, item, text, way):
        self.write(
            Change("set_value", {item: {"text": text, "is_secret": text in SECRETS}}),
            way,
            lambda client, **terms: client.values.set(item.name, text, secret=text in SECRETS, **terms),
        )

    @needs("value")
    @rule(position=positions, way=ways_without_steps)
    def remove_value(self, position, way):
        item = pick(self.model.list_items("value"), position)
        change = Change("remove_value", {item: None})
        self.write(change, way, lambda client, **terms: client.values.remove(item.name, **terms))

    @needs("value")
    @rule(position=positions, way=ways_without_steps)
    def share_value(self, position, way):
        item = pick(self.model.list_items("value"), position)
        others = () if self.model.items[item]["shared_with"] else (opposite(item).namespace,)
        change = Change("share_value", {item: {"shared_with": others}}, base={item: {}})
        self.write(change, way, lambda client, **terms: client.values.share(item.name, others, **terms))

    # --- gray releases

    @rule(item=configs, content=contents, percent=st.sampled_from([5, 50]), way=ways_without_steps)
    def start_gray(self, item, content, percent, way):
        options = {"percent": percent, "values": is_template(content), "type": "yaml"}
        self.write(
            Change("start_gray", {item.twin("gray"): content | {"percent": percent}}),
            way,
            lambda client, **terms: client.gray.start(item.name, render(content), **options, **terms),
        )

    @needs("gray")
    @rule(position=positions, percent=st.sampled_from([20, 50]), way=ways_without_steps)
    def resize_gray(self, position, percent, way):
        item = pick(self.model.list_items("gray"), position)
        change = Change("resize_gray", {item: {"percent": percent}}, base={item: {}})
        self.write(change, way, lambda client, **terms: client.gray.start(item.name, None, percent=percent, **terms))

    @needs("gray")
    @rule(position=positions, way=ways_without_steps)
    def stop_gray(self, position, way):
        item = pick(self.model.list_items("gray"), position)
        change = Change("stop_gray", {item: None})
        self.write(change, way, lambda client, **terms: client.gray.stop(item.name, "percent", **terms))

    @needs("gray")
    @rule(position=positions, overwrite=st.booleans(), way=ways_without_steps)
    def promote_gray(self, position, overwrite, way):
        release = pick(self.model.list_items("gray"), position)
        item, content = release.twin("config"), content_of(self.model.items[release])
        base, start = {release: content}, None
        if not overwrite and not content.items() <= self.model.items.get(item, {}).items():
            start = self.model.find_start(release)
            base[item] = content_of(start.before[item]) if item in start.before else None
        self.write(
            Change("promote_gray", {item: content, release: None}, base, start),
            way,
            lambda client, **terms: client.gray.promote(
                item.name, "percent", **terms | {"force": overwrite or terms["force"]}
            ),
        )

    # --- open changes

    def list_waiting(self):
        return [each for each in self.model.open if each.state == "open" or each.is_rolling]

    @precondition(list_waiting)
    @rule(position=positions)
    def let_go_on(self, position):
        change = pick(self.list_waiting()[::-1], position)
        if change.state == "open":
            self.world.approve(change)
        for _ in range(4):  # nobody listens, so a person must allow each step
            if change.state == "waiting":
                self.site.client().changes.resume(change.id)
            if change.is_rolling:
                self.world.pass_time(MOMENT)

    @precondition(lambda self: self.model.open)
    @rule(position=positions)
    def cancel(self, position):
        change = pick(self.model.open, position)
        changes = self.site.client().changes
        end = changes.undo if change.is_rolling else changes.withdraw
        end(change.id)
        change.is_disturbed = True
        self.model.disturb_successors(change)
        self.world.follow()
        require(change.state in ("withdrawn", "aborted"), "an open change can be ended", change)

    def list_disturbed(self):
        return [each for each in self.model.open if each.is_disturbed and not each.is_rolling]

    @precondition(list_disturbed)
    @rule(position=positions)
    def renew(self, position):
        """A change still means the same keys. Only a promotion that may overwrite now means the present release."""
        change = pick(self.list_disturbed(), position)
        with suppress(*REFUSALS):
            self.site.client(change.user).changes.renew(change.id)
            change.is_approved = False
            if change.action == "promote_gray" and change.source is None:
                item, release = change.meant
                change.meant[item] = change.base[release] = content_of(self.model.items[release])
            for other in self.model.list_overlapping(change):
                other.is_disturbed = True
        self.world.follow()

    # --- the site

    @rule(hours=st.sampled_from([1.5, 3]))
    def skip_hours(self, hours):
        self.world.pass_time(timedelta(hours=hours))

    @rule(weeks=st.sampled_from([2, 5]))
    def skip_weeks(self, weeks):
        self.world.pass_time(timedelta(weeks=weeks))
        self.world.counts["weeks"] += weeks

    @precondition(lambda self: self.model.is_protected or self.model.open)
    @rule()
    def switch_protection(self):
        namespaces, is_protected = self.site.client().namespaces, not self.model.is_protected
        (namespaces.protect if is_protected else namespaces.unprotect)("prod")
        self.model.is_protected = is_protected
        for change in self.model.open:
            if is_protected and any(item.namespace == "prod" for item in self.model.find_scope(change)):
                change.is_disturbed |= "review" not in change.terms

    # A restart takes as long as twenty other steps, so it waits until there is something new to lose.
    @precondition(lambda self: len(self.model.done) + len(self.model.open) >= self.changes_count_for_restart)
    @rule(from_snapshot=st.booleans())
    def restart(self, from_snapshot):
        self.site.restart(from_snapshot=from_snapshot)
        self.world.counts["restarts"] += 1
        self.changes_count_for_restart += 40
        self.world.follow()
        self.world.check_everything()

    # --- reads

    @rule(item=configs)
    def read(self, item):
        self.world.check_served(item)

    @rule(position=positions, user=st.sampled_from(USERS))
    def read_difference(self, position, user):
        self.world.check_difference(pick(self.model.done[::-1] + self.model.open, position), user)

    @precondition(list_events)
    @rule(position=positions)
    def read_event(self, position):
        self.world.check_event(*pick(self.list_events(), position))
