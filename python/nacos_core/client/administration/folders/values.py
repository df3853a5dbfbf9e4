"""The named values of a plan: their differences, and the finished contents of the templates (docs/reference/git.md)."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, Final, NamedTuple

from nacos_core.client import values
from nacos_core.client.administration.contents import read_pages
from nacos_core.client.administration.notes import describe_setting
from nacos_core.client.any_server.model import Config
from nacos_core.client.any_server.server import run_all
from nacos_core.client.errors import AccessDenied
from nacos_core.client.http.api import AdminApi
from nacos_core.common.names import Key
from nacos_core.common.wording import Message, action
from nacos_core.config_folders.folder import SeedFolder, locate_values
from nacos_core.config_folders.values import SeedValue, ValueKey
from nacos_core.formats.content_types import format_of
from nacos_core.formats.masking import hiding
from nacos_core.results.applies import Action
from nacos_core.results.values import NamedValue, Preview, ValueUser

_NAMED_COUNT: Final = 3


class ValueStep(NamedTuple):
    """A difference of a value."""

    key: ValueKey
    old: NamedValue | None
    new: SeedValue | None

    @property
    def name(self) -> str:
        """Namespace and name."""
        return "/".join(self.key)

    @property
    def action(self) -> Action:
        """create, change or remove."""
        return "create" if self.old is None else "remove" if self.new is None else "change"

    def is_known_in(self, namespace: str) -> bool:
        """Return whether the templates of a namespace may refer to it afterwards."""
        return self.new is not None and namespace in (self.key[0], *self.new.shared_with)

    def compare(self, *, is_revealed: bool) -> dict[str, tuple[str | None, str | None]]:
        """Return the old and new texts of the fields that differ. None stands for a value that does not exist."""
        old, new = (each or SeedValue(None) for each in (self.old and to_seed(self.old), self.new))
        found: dict[str, tuple[str | None, str | None]] = {}
        if new.is_secret != old.is_secret:
            found["secret"] = "false", "true"
        elif old.text != new.text:
            shown = [it and (it if is_revealed else hiding.hide_value(self.key[1], it)) for it in (old.text, new.text)]
            found["value"] = shown[0], hiding.CHANGED_MASK if shown[0] == shown[1] else shown[1]
        if old.shared_with != new.shared_with:
            found["sharedWith"] = ",".join(old.shared_with), ",".join(new.shared_with)
        return found

    def to_json(self) -> dict[str, Any]:
        """Return its item in an apply. That of a secret has no text, so the server keeps it."""
        item = {"namespaceId": self.key[0], "name": self.key[1], "revision": self.old.revision if self.old else 0}
        if self.new is None:
            return item | {"value": None}
        text = {} if self.new.text is None else {"value": self.new.text}
        return item | text | {"secret": self.new.is_secret, "sharedWith": self.new.shared_with}


@dataclass(slots=True)
class ValuePlan:
    """What makes the values of a server match a folder."""

    steps: list[ValueStep] = field(default_factory=list)
    users: dict[ValueKey, list[ValueUser]] = field(default_factory=lambda: defaultdict(list))
    """The templates that refer to the values of the steps after the apply."""
    unmanaged: list[ValueKey] = field(default_factory=list)
    """Plain values that only the server has, and that stay."""
    unchanged: dict[ValueKey, int] = field(default_factory=dict)
    """The revisions of the values without a difference."""
    current: dict[ValueKey, NamedValue] = field(default_factory=dict)
    missing_secrets: list[ValueKey] = field(default_factory=list)
    with_secrets: set[str] = field(default_factory=set)
    """Namespaces that may have or get a secret."""
    finished: dict[Key, str] = field(default_factory=dict)
    """The templates that change or get other values, filled in with masks for secrets."""
    errors: list[Message] = field(default_factory=list)
    warnings: list[Message] = field(default_factory=list)


def to_seed(value: NamedValue) -> SeedValue:
    """Return a value of a server as a folder has it."""
    return SeedValue(value.text, value.secret, tuple(sorted(value.shared_with)))


async def compare_values(
    admin: AdminApi, folder: SeedFolder, namespaces: Collection[str], *, prunes: bool
) -> ValuePlan:
    """Compare the values of these namespaces of a folder with a server."""
    plan = ValuePlan()
    for namespace in namespaces:
        try:
            listed = await values.list_values(admin, namespace, reveals=True)
        except AccessDenied:  # the user may have rights for only some groups
            if namespace in folder.value_paths:
                raise
            plan.with_secrets.add(namespace)
            continue
        if any(each.secret for each in listed):
            plan.with_secrets.add(namespace)
        current = {(namespace, each.name): each for each in listed if each.namespace == namespace}
        plan.current |= current
        for key, new in sorted(folder.seeds.values.items()):
            if key[0] == namespace:
                _compare_value(plan, folder, ValueStep(key, current.get(key), new))
        if namespace in folder.value_paths:
            others = [key for key in sorted(current.keys() - folder.seeds.values.keys()) if not current[key].secret]
            plan.steps += [ValueStep(key, current[key], None) for key in others if prunes]
            plan.unmanaged += [] if prunes else others
    return plan


def _compare_value(plan: ValuePlan, folder: SeedFolder, step: ValueStep) -> None:
    key, old, new = step
    assert new is not None, "the folder has it"
    if old is None and new.is_secret:
        plan.missing_secrets.append(key)
    elif old is not None and old.secret and not new.is_secret:
        change = describe_setting(*key)
        remedy = t"write {{secret: true}} instead. If that text is the secret, also change it with {change}"
        plan.errors.append(t"{step.name} is a secret, but {folder.value_paths[key[0]]} gives it a text: {remedy}")
    elif old is None or to_seed(old) != new:
        plan.steps.append(step)
    else:
        plan.unchanged[key] = old.revision


async def fill_in(
    admin: AdminApi,
    plan: ValuePlan,
    folder: SeedFolder,
    changed: Mapping[Key, Config | None],
    unchanged: Mapping[Key, Config],
) -> None:
    """Add the users of the changed values, the finished contents, and all references that would have no value."""
    await _add_present_users(admin, plan, changed)
    templates = _list_templates(plan, changed, unchanged)
    previews = await run_all(lambda key: _preview(admin, plan, key[0], templates[key]), templates)
    missing = defaultdict[ValueKey, list[str]](list)
    for key, preview in zip(templates, previews, strict=True):
        for each in preview.references:
            if each.is_missing:
                missing[each.namespace, each.name].append("/".join(key))
            elif key in changed:  # an unchanged template is among the present users
                plan.users[each.namespace, each.name].append(ValueUser(*key, release="", hidden_by=[]))
        if preview.content is not None:
            plan.finished[key] = preview.content
        elif not any(each.is_missing for each in preview.references):  # those get one error for each value, below
            plan.errors.append(f"{'/'.join(key)}: {preview.error}")
    plan.errors += _explain_missing(plan, folder, missing)


async def _add_present_users(admin: AdminApi, plan: ValuePlan, changed: Mapping[Key, Config | None]) -> None:
    """Add the templates that refer to a changed value now, and that the apply does not replace."""
    used = [each.key for each in plan.steps if each.old is not None and each.old.users_count]
    for key, found in zip(used, await run_all(lambda key: values.read_value(admin, *key), used), strict=True):
        plan.users[key] = [each for each in found.users if _stays(each, changed)]


def _list_templates(
    plan: ValuePlan, changed: Mapping[Key, Config | None], unchanged: Mapping[Key, Config]
) -> dict[Key, Config]:
    """Return the templates of the folder that get a new finished content: the changed ones, and users of the values."""
    templates = {key: each for key, each in changed.items() if each and each.values}
    user_keys = {each.key for each in chain.from_iterable(plan.users.values())}
    return templates | {key: unchanged[key] for key in sorted(user_keys & unchanged.keys()) if unchanged[key].values}


def _stays(user: ValueUser, changed: Mapping[Key, Config | None]) -> bool:
    """A publication replaces only the formal version. A removal also ends the gray releases."""
    return user.key not in changed or (bool(user.release) and changed[user.key] is not None)


async def _preview(admin: AdminApi, plan: ValuePlan, namespace: str, config: Config) -> Preview:
    texts = {
        each.name: hiding.MASK if each.new.text is None else each.new.text
        for each in plan.steps
        if each.new is not None and each.is_known_in(namespace) and each.key[1] in config.content
    }
    return await values.preview(admin, namespace, format_of(config.data_id, config.type), config.content, texts)


def _explain_missing(plan: ValuePlan, folder: SeedFolder, missing: dict[ValueKey, list[str]]) -> Iterator[Message]:
    for key in plan.missing_secrets:
        yield t"the secret {'/'.join(key)} is missing: {describe_setting(*key)}"
    for key, users in sorted(missing.items()):
        if key in plan.missing_secrets:
            continue
        if all(each.startswith(f"{key[0]}/") for each in users):
            remedy = t"add it to {locate_values(folder.path, key[0])}, or for a secret: {describe_setting(*key)}"
        else:
            share = action("value share", key[1], rest="NAMESPACE...", namespace=key[0])
            remedy = t"{key[0]} must have it and share it: name all its namespaces in sharedWith, or with {share}"
        yield t"the value {'/'.join(key)} is missing for {name_some(users)}: {remedy}"
    for step in plan.steps:
        if users := [each.name for each in plan.users[step.key] if not step.is_known_in(each.namespace)]:
            change = "removed" if step.new is None else "no longer shared with it"
            yield f"{name_some(users)} refers to the value {step.name}, which would be {change}"


def name_some(names: list[str]) -> str:
    """Return the first names, and the number of the others."""
    more = f" and {len(names) - _NAMED_COUNT} more" if len(names) > _NAMED_COUNT else ""
    return ", ".join(names[:_NAMED_COUNT]) + more


async def find_secret_texts(admin: AdminApi, namespace: str, group: str = "", data_id: str = "") -> dict[Key, set[str]]:
    """Return the secrets in the stored contents whose names contain these. Only the server knows the named ones."""
    found = {}
    async for configs, _ in read_pages(admin, namespace, groupName=group, dataId=data_id, secrets="hide"):
        for name, each in configs.items():
            units = each["version"]["content"].encode("utf-16-le")
            if texts := {units[2 * start : 2 * end].decode("utf-16-le") for start, end in each["secrets"]}:
                found[namespace, *name] = texts
    return found
