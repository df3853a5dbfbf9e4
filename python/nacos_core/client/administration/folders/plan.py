"""The differences between a folder and a server, and the checks of new contents (docs/reference/git.md)."""

import hashlib
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.client.administration.contents import WANTED_COUNT_MIN, read_most
from nacos_core.client.administration.folders import checkout, exports
from nacos_core.client.administration.folders import values as config_values
from nacos_core.client.administration.folders.line_ends import choose_content
from nacos_core.client.administration.folders.validation import find_invalid, has_only_old_faults
from nacos_core.client.administration.folders.values import ValuePlan
from nacos_core.client.administration.terms import Progress
from nacos_core.client.any_server import configs
from nacos_core.client.any_server.model import Config, DecryptedConfig, split_tags, stored_type
from nacos_core.client.any_server.server import AnyServer, run_all
from nacos_core.client.errors import AccessDenied, NotSupported, ServerRefused
from nacos_core.client.values import NO_VALUES
from nacos_core.common.names import DEFAULT_NAMESPACE, Key
from nacos_core.common.optional_core import HAS_CORE
from nacos_core.common.wording import Message, Parameter, action
from nacos_core.config_folders.folder import SeedFolder, locate_configs
from nacos_core.domain.ai import rules
from nacos_core.domain.ai.rules import LATEST_GROUP, VERSIONS_GROUP
from nacos_core.domain.config.attributes import ATTRIBUTES, by_field
from nacos_core.domain.config.objections import CONFLICT_MARKS
from nacos_core.domain.config.rules import read_values
from nacos_core.domain.values.references import find_reference, list_fillable
from nacos_core.errors import SettingsError
from nacos_core.formats.content_types import format_of, type_of_name, type_of_new_template
from nacos_core.formats.difference import unified
from nacos_core.formats.masking import hiding
from nacos_core.formats.references import number_references
from nacos_core.formats.validation import schema
from nacos_core.results.applies import Action

APPLY_PATH: Final = "/nacos/v3/admin/cs/apply"
VERSION_PATH: Final = "/nacos/v3/console/cs/config/version"
_ITEM_NAMES: Final = {
    "dataId",
    "group",
    "type",
    "content",
    "encryptedDataKey",
    *(each.name for each in ATTRIBUTES.values()),
}
_NOT_SHOWN_BY_NACOS_3: Final = ("use", "effect", "schema")
REGISTRY_GROUPS: Final = frozenset(
    (VERSIONS_GROUP, rules.SPECIFICATIONS_GROUP, rules.TOOLS_GROUP, rules.RESOURCES_GROUP, LATEST_GROUP)
)
"""The AI registry stores resources here that programs release at any time, so no folder has them all."""
_MASKED: Final = f"has {hiding.MASK} instead of a secret: it was copied while secrets were hidden"
_LEFTOVERS: Final = {
    "has the marks of a merge conflict": CONFLICT_MARKS,
    "is a pointer of Git LFS, not its content": re.compile(r"\Aversion https://git-lfs\."),
}


class Current(NamedTuple):
    """A configuration on the server."""

    config: Config
    md5: str
    revision: str = ""
    """Empty if the server has none."""


class Step(NamedTuple):
    """A difference."""

    key: Key
    old: Current | None
    new: Config | None
    known: Collection[str] = ()
    """Texts of named secrets in the old content."""

    @property
    def name(self) -> str:
        """Namespace, group and data id."""
        return "/".join(self.key)

    @property
    def action(self) -> Action:
        """create, change or remove."""
        return "create" if self.old is None else "remove" if self.new is None else "change"

    def compare_attributes(self) -> dict[str, tuple[str, str]]:
        """Return the old and new values of the attributes that differ, by their names in the API."""
        if self.new is None:
            return {}
        old = self.old.config if self.old else Config("", "", "", type_of_name(self.key[2]))
        names = {"type": "type"} | {field: each.name for field, each in ATTRIBUTES.items()}
        found = {name: (getattr(old, field), getattr(self.new, field)) for field, name in names.items()}
        keys = old.encrypted_data_key, self.new.encrypted_data_key
        masks = hiding.hide_pair(*keys, "text", "cipher-")
        return {name: pair for name, pair in (found | {"encryptedDataKey": masks}).items() if pair[0] != pair[1]}

    def compare_contents(self, *, is_revealed: bool) -> str:
        """Return the differences in the unified format."""
        old, new = (each or Config("", "", "") for each in (self.old and self.old.config, self.new))
        contents = old.content, new.content
        if not is_revealed:
            contents = hiding.hide_pair(*contents, new.type or old.type, self.key[2], old.type, self.known)
        return unified(*contents, f"server/{self.name}", f"folder/{self.name}", reveals=is_revealed)


@dataclass(slots=True)
class Plan:
    """What makes a server match a folder."""

    is_atomic: bool
    """Whether the server can apply it all or nothing."""
    namespaces: list[str] = field(default_factory=list)
    """Those that were compared."""
    steps: list[Step] = field(default_factory=list)
    unchanged: dict[Key, Current] = field(default_factory=dict)
    recognized: set[Key] = field(default_factory=set)
    """Unchanged configurations of which only the listed MD5 was read."""
    counts: dict[str, int] = field(default_factory=dict)
    """Number of configurations in the namespaces that are pruned."""
    new_namespaces: list[str] = field(default_factory=list)
    marked_plain: set[Key] = field(default_factory=set)
    """Configurations whose items say that they are no templates."""
    unmanaged: list[Key] = field(default_factory=list)
    """Configurations that only the server has, and that stay."""
    copied: set[Key] = field(default_factory=set)
    """New configurations that are as an export has written them. Their faults are those of a stored version."""
    blank: dict[Key, bool] = field(default_factory=dict)
    """Configurations whose files are blank, and whether the server has them."""
    kept: dict[Key, Message] = field(default_factory=dict)
    """Configurations that only the server has, and why they are not pruned."""
    other_line_ends_count: int = 0
    """Number of files whose line ends are not those of their configurations."""
    has_values: bool = False
    """Whether the server has named values."""
    values: ValuePlan = field(default_factory=ValuePlan)

    @property
    def has_changes(self) -> bool:
        """Whether there is anything to apply."""
        return bool(self.steps or self.new_namespaces or self.values.steps)


def read_folder(path: Path) -> SeedFolder:
    """Read a folder. Raise ``SettingsError`` with all mistakes in it."""
    folder = SeedFolder(path, is_for_plan=True)
    folder.read()
    checkout.check_links(folder)
    for key, item in folder.items.items():
        if unknown := sorted(item.keys() - _ITEM_NAMES):
            known = ", ".join(sorted(_ITEM_NAMES))
            raise SettingsError(f"the metadata of {'/'.join(key)} has the unknown name {unknown[0]!r} (known: {known})")
    return folder


def list_namespaces(folder: SeedFolder) -> list[str]:
    """Return the namespaces whose configurations or values a folder describes."""
    every = (DEFAULT_NAMESPACE, *folder.seeds.namespaces)
    return [each for each in every if each in folder.value_paths or _has_configs(folder, each)]


def _has_configs(folder: SeedFolder, namespace: str) -> bool:
    """Return whether a folder describes the configurations of a namespace. One with only other data does not."""
    if locate_configs(folder.path, namespace).is_dir() or any(namespace in each for each in folder.common.values()):
        return True
    return namespace not in {DEFAULT_NAMESPACE, *folder.value_paths, *(key[0] for key in folder.seeds.services)}


async def list_keys(server: AnyServer, namespace: str) -> dict[Key, str]:
    """Return the MD5 of each configuration of a namespace; an empty one if the server does not list it."""
    pages = [page async for page in configs.list_configs(server, namespace)]
    return {(namespace, *key): listed.md5 for page in pages for key, listed in page.items()}


async def read_configs(server: AnyServer, listed: dict[Key, str]) -> dict[Key, Current]:
    """Return those of these configurations that exist, with all attributes. They are of one namespace."""
    if not listed:
        return {}
    namespace = next(iter(listed))[0]
    if server.is_own:
        found = await read_most(server.admin, namespace, [key[1:] for key in listed])
        rest = [key for key in listed if key[1:] not in found]
        singles = await server.admin.read_many(VERSION_PATH, [query_of(key) for key in rest])
        found |= {key[1:]: each for key, each in zip(rest, singles, strict=True) if each}
        return {key: _read_version(key, found[key[1:]]) for key in listed if key[1:] in found}
    loaded = await configs.load_configs(server, namespace, dict.fromkeys(key[1:] for key in listed))  # type: ignore[arg-type]
    return {(namespace, *each.key): _read_foreign(each, listed[namespace, *each.key]) for each in loaded}


def describe_publication(step: Step, plan: Plan) -> dict[str, object]:
    """Return a step with a new version as an item of an apply."""
    key, old, new, _ = step
    assert new is not None, "a removal is another kind of item"
    attributes = {each.name: getattr(new, field) for field, each in ATTRIBUTES.items()}
    if key in plan.marked_plain:
        attributes["values"] = "false"
    if not plan.has_values:  # the server refuses unknown names
        del attributes["values"]
    version = {"content": new.content, "type": new.type, "encryptedDataKey": new.encrypted_data_key}
    return {**query_of(key), "revision": old.revision if old else "", **version, "attributes": attributes}


def query_of(key: Key) -> dict[str, str]:
    """Return the parameters that name a configuration."""
    return dict(zip(("namespaceId", "groupName", "dataId"), key, strict=True))


def _read_version(key: Key, version: dict[str, Any]) -> Current:
    if version.get("isHidden"):
        raise AccessDenied(f"{'/'.join(key)} can only be viewed with hidden secrets: this needs the right 'r'", 403)
    _, group, data_id = key
    config = Config(
        group,
        data_id,
        content=version["content"],
        type=version["type"],
        encrypted_data_key=version["encryptedDataKey"],
        **by_field(version["attributes"]),
    )
    return Current(config, version["md5"], version.get("revision", ""))


def _read_foreign(config: Config, listed_md5: str) -> Current:
    fields = msgspec.structs.asdict(config) | {"type": stored_type(config.type)}
    if isinstance(config, DecryptedConfig):  # Nacos encrypts the plain text again, with a new key
        return Current(Config(**fields | {"encrypted_data_key": ""}), listed_md5)
    return Current(Config(**fields), _md5(config.content))


def _md5(content: str) -> str:
    return hashlib.md5(content.encode(), usedforsecurity=False).hexdigest()


async def make_plan(
    server: AnyServer,
    folder: SeedFolder,
    namespaces: list[str],
    group: str,
    *,
    prunes: bool,
    line_ends: str,
    progress: Progress | None,
) -> Plan:
    """Compare these namespaces of a folder with a server. An empty group stands for all."""
    plan = Plan(server.is_own, namespaces)
    created = {DEFAULT_NAMESPACE} | {each.id for each in await server.namespaces(is_brief=True)}
    planner = _Planner(server, folder, plan, group=group, prunes=prunes, line_ends=line_ends)
    for number, namespace in enumerate(namespaces):
        if progress:
            progress(number, len(namespaces))
        await planner.add_namespace(namespace, is_created=namespace in created)
    notes = exports.read(folder.path)
    plan.copied = {key for key, old, new, _ in plan.steps if new and not old and notes.is_written(key, new.content)}
    if not HAS_CORE:
        await _check_names(server, folder, [each.key for each in plan.steps if each.old is None])
    await _add_values(server, folder, plan, namespaces, group, prunes=prunes)
    if progress:
        progress(len(namespaces), len(namespaces))
    return plan


@dataclass(frozen=True, slots=True)
class _Planner:
    """Adds the differences between the configurations of a folder and those of a server to a plan."""

    server: AnyServer
    folder: SeedFolder
    plan: Plan
    group: str
    prunes: bool
    line_ends: str

    async def add_namespace(self, namespace: str, *, is_created: bool) -> None:
        """Compare one namespace."""
        wanted = sorted(self._select(self.folder.seeds.configs, namespace))
        blank = self._select(self.folder.blank, namespace)
        listed = await self._list_keys(namespace, [*wanted, *blank])
        if not is_created and not listed:
            self.plan.new_namespaces.append(namespace)
        if not _has_configs(self.folder, namespace):
            return
        stored = self._select(listed, namespace)
        others = self._find_others(stored)
        current = await self._read_needed({key: listed[key] for key in stored}, others)
        self.plan.blank |= {key: key in current for key in blank}
        for key in wanted:
            self._add_config(key, current.get(key))
        if self.prunes:
            self.plan.counts[namespace] = len(listed)
            self._add_removals(others, current)
        else:
            self.plan.unmanaged += others

    def _select(self, keys: Iterable[Key], namespace: str) -> list[Key]:
        return [key for key in keys if key[0] == namespace and self.group in ("", key[1])]

    async def _list_keys(self, namespace: str, own_keys: list[Key]) -> dict[Key, str]:
        """Return the keys of the server. A user with rights for only some groups gets those of the folder instead."""
        try:
            return await list_keys(self.server, namespace)
        except AccessDenied:
            if self.prunes:
                raise
            return dict.fromkeys(own_keys, "")

    def _find_others(self, stored: list[Key]) -> list[Key]:
        """Return the keys that only the server has. Those that must not be pruned go into ``Plan.kept`` instead."""
        others = sorted(key for key in stored if key not in self.folder.paths)
        if not self.group:
            others = [key for key in others if key[1] not in REGISTRY_GROUPS]
        self.plan.kept |= checkout.find_kept(self.folder, others)
        return [key for key in others if key not in self.plan.kept]

    async def _read_needed(self, listed: dict[Key, str], others: list[Key]) -> dict[Key, Current]:
        """Read the configurations that the folder has, and those that are pruned."""
        needed = {*self.folder.paths, *(others if self.prunes else ())}
        many = needed & listed.keys() if len(listed) >= WANTED_COUNT_MIN else ()
        known = {key: each for key in many if (each := self._recognize(key, listed[key]))}
        self.plan.recognized |= known.keys()
        unknown = {key: md5 for key, md5 in listed.items() if key in needed and key not in known}
        return known | await read_configs(self.server, unknown)

    def _recognize(self, key: Key, listed_md5: str) -> Current | None:
        """Spare a request to Nacos for a file that sets only its content, if the listed MD5 is that of the content."""
        if self.server.is_own or key not in self.folder.seeds.configs:  # nacos-core sends revisions, and whole pages
            return None
        config = Config(key[1], key[2], self.folder.seeds.configs[key].content, type_of_name(key[2]))
        is_plain = _list_managed_fields(self.folder, key, config, self.line_ends) == {"content": config.content}
        return Current(config, listed_md5) if is_plain and _md5(config.content) == listed_md5 else None

    def _add_config(self, key: Key, old: Current | None) -> None:
        new = complete(self.server, self.folder, key, old and old.config, self.line_ends)
        if not new.values and "values" in self.folder.items.get(key, ()):
            self.plan.marked_plain.add(key)
        if new.content != self.folder.seeds.configs[key].content:
            self.plan.other_line_ends_count += 1
        if old is not None and new == old.config:
            self.plan.unchanged[key] = old
        else:
            self.plan.steps.append(Step(key, old, new))

    def _add_removals(self, others: list[Key], current: dict[Key, Current]) -> None:
        self.plan.steps += [Step(key, current[key], None) for key in others if key in current]


async def _check_names(server: AnyServer, folder: SeedFolder, keys: list[Key]) -> None:
    """Let the server check the names of new configurations: it refuses to read those that it would not store."""

    async def find_mistake(key: Key) -> str:
        try:
            await configs.get_config(server, key[0], key[1:])
        except AccessDenied:
            raise
        except ServerRefused as error:
            return f"{folder.paths[key]}: {error}"
        return ""

    if mistakes := list(filter(None, await run_all(find_mistake, keys))):
        raise SettingsError("\n  ".join(mistakes))


async def _add_values(
    server: AnyServer, folder: SeedFolder, plan: Plan, namespaces: list[str], group: str, *, prunes: bool
) -> None:
    changed = {each.key: each.new for each in plan.steps}
    plan.has_values = await server.has_values()
    if not plan.has_values:
        templates = [folder.paths[key] for key, each in changed.items() if each and each.values]
        files = [folder.value_paths[key[0]] for key in folder.seeds.values if key[0] in namespaces and not group]
        if templates or files:
            raise NotSupported(
                f"{(templates or files)[0]} {'is a template' if templates else 'has values'}, but {NO_VALUES}"
            )
        return
    plan.values = values = await config_values.compare_values(server.admin, folder, namespaces, prunes=prunes)
    if group:  # a value can fill in configurations of all groups
        limit = Parameter("group")
        values.warnings += [t"the value {each.name} differs, but {limit} changes no values" for each in values.steps]
        values.steps, values.missing_secrets, values.unchanged = [], [], {}
    unchanged = {key: each.config for key, each in plan.unchanged.items()}
    await config_values.fill_in(server.admin, values, folder, changed, unchanged)

    async def add_known(step: Step) -> Step:
        if step.old is None or step.key[0] not in values.with_secrets:
            return step
        found = await config_values.find_secret_texts(server.admin, *step.key)
        return step._replace(known=found.get(step.key, ()))

    plan.steps = await run_all(add_known, plan.steps)


def complete(server: AnyServer, folder: SeedFolder, key: Key, old: Config | None, line_ends: str) -> Config:
    """Return the version that the folder asks for. Attributes that it does not manage are those of the old version."""
    base = old or Config(group=key[1], data_id=key[2], content="", type=type_of_name(key[2]))
    fields = _list_managed_fields(folder, key, base, line_ends)
    if old is not None and not server.is_own and _is_equal_as_reported(server, old, fields):
        return old
    return msgspec.structs.replace(base, **fields)


def _list_managed_fields(folder: SeedFolder, key: Key, base: Config, line_ends: str) -> dict[str, Any]:
    """Return the fields that a folder sets. The others stay as in ``base``."""
    given, item = folder.seeds.configs[key], folder.items.get(key)
    fields: dict[str, Any] = {"content": choose_content(given.content, base.content, line_ends)}
    if item is not None or fields["content"] != base.content:  # the old key suits only the old content
        fields["encrypted_data_key"] = given.encrypted_data_key or ""
    for name in ATTRIBUTES:
        if getattr(given, name) or _removes_attribute(item, name):
            fields[name] = getattr(given, name)
    if "values" in fields:
        fields["values"] = read_values(given.values)
    if given.type:
        fields["type"] = stored_type(given.type)
    elif fields.get("values") and not base.values:
        fields["type"] = type_of_new_template(key[2], base.type)
    return fields


def _removes_attribute(item: Collection[str] | None, name: str) -> bool:
    """Return whether an item of the metadata removes an attribute for which it has no text."""
    # A schema and a template are protections, so only an item that names them removes them.
    return item is not None and (name not in ("schema", "values") or name in item)


def _is_equal_as_reported(server: AnyServer, old: Config, fields: dict[str, Any]) -> bool:
    """Compare with another kind of server. A field that it does not report would differ after every apply."""
    if fields.get("values"):
        return False  # it has no templates, and ``_add_values`` says so
    ignored = set(_list_unreported(server))
    if split_tags(fields.get("tags", old.tags)) == split_tags(old.tags):
        ignored.add("tags")
    return all(getattr(old, name) == value for name, value in fields.items() if name not in ignored)


def _list_unreported(server: AnyServer) -> tuple[str, ...]:
    if server.is_rnacos:
        return "type", *ATTRIBUTES
    return _NOT_SHOWN_BY_NACOS_3 if server.version == 3 else ()


async def find_mistakes(plan: Plan) -> list[str]:
    """Check the new contents against their types and schemas, and return the errors."""
    errors, subjects = list[str](), list[schema.Subject]()
    stored: dict[Key, str] = {}
    for key, old, new in _list_checked(plan):
        if old and format_of(key[2], old.type) == new.type:
            stored[key] = number_references(old.content) if old.values else old.content
        errors += _find_leftovers(key, old, new)
        if new.values and key not in plan.values.finished:  # it cannot be filled in, and the plan has the reason
            continue
        subject = _build_subject(plan, key, new)
        if error := _explain_unchecked_schema(subject, old, new):
            errors.append(error)
        elif subject.type or subject.schema:
            subjects.append(subject)
    for subject, verdict, why in await find_invalid(subjects):
        before = "" if subject.schema else stored.get((subject.namespace, subject.group, subject.data_id), "")
        is_broken = verdict is schema.ValidationResult.TYPE
        if is_broken and await has_only_old_faults(subject.type, before, subject.content.decode()):
            continue
        errors.append(f"{subject.namespace}: {schema.build_refusal(subject, verdict, why)}")
    return errors


def _list_checked(plan: Plan) -> Iterator[tuple[Key, Config | None, Config]]:
    """Yield the old and the new version of each readable content that clients will get, also through a value."""
    refilled = [Step(key, each, each.config) for key, each in plan.unchanged.items() if key in plan.values.finished]
    for step in (*plan.steps, *refilled):
        if step.new is not None and not step.new.encrypted_data_key:
            yield step.key, step.new if step.key in plan.copied else step.old and step.old.config, step.new


def _find_leftovers(key: Key, old: Config | None, new: Config) -> Iterator[str]:
    """Yield an error for each trace of Git or of masking that the old content did not have."""
    for why, pattern in _LEFTOVERS.items():
        if pattern.search(new.content) and not (old and pattern.search(old.content)):
            yield f"{'/'.join(key)} {why}"
    if old is None and hiding.writes_mask("", new.content, new.type, key[2]):  # ``find_losses`` checks the others
        yield f"{'/'.join(key)} {_MASKED}"


def _build_subject(plan: Plan, key: Key, new: Config) -> schema.Subject:
    """Return the content to validate. For a template that is the finished content, with masks for its secrets."""
    content, mask = (plan.values.finished[key], hiding.MASK) if new.values else (new.content, "")
    type = new.type if new.type in schema.TYPES else ""
    text = new.schema if new.schema.lstrip().startswith("{") or schema.is_schema(new.schema) else ""  # or a remark
    return schema.Subject(*key, type=type, schema=text, content=content.encode(), sets_schema=True, mask=mask)


def _explain_unchecked_schema(subject: schema.Subject, old: Config | None, new: Config) -> str:
    """Return the error for a schema that the new type would evade, or that cannot be checked here."""
    if not subject.schema:
        return ""
    if subject.type not in schema.DOCUMENT_TYPES and old and old.type in schema.DOCUMENT_TYPES:
        return f"{subject.namespace}: {schema.build_refusal(subject, schema.ValidationResult.EVADED, new.type)}"
    if find_spec("jsonschema_rs") is None:
        name = f"{subject.namespace}/{subject.group}/{subject.data_id}"
        return f"{name} has a schema: install nacos-core[schema] to check it"
    return ""


def find_unmarked(plan: Plan, folder: SeedFolder) -> Iterator[str]:
    """Yield a warning for each file with references whose item does not say whether it is a template."""
    versions = {key: each.config for key, each in plan.unchanged.items()} | {
        it.key: it.new for it in plan.steps if it.new
    }
    warnings = {}
    for key, config in sorted(versions.items()):
        is_objected = plan.has_values and key not in plan.unchanged and not config.values
        if (
            not is_objected
            and "values" not in folder.items.get(key, {})
            and (references := list_fillable(config.content, format_of(key[2], config.type)))
        ):
            reference = f"${{{{ {references[0][3:-2]} }}}}"
            effect = "new namespaces and tests would get" if config.values else "clients get"
            remedy = "give its item in the metadata `values: true`, or `values: false` if that is meant"
            warnings[folder.paths[key]] = f"is not marked as a template, so {effect} {reference} as it is: {remedy}"
    return (f"{path} {text}" for path, text in warnings.items())


def find_losses(plan: Plan, folder: SeedFolder) -> Iterator[Message]:
    """Yield an error for each change that would destroy a secret, an encryption or a template."""
    for key, old, new, _ in plan.steps:
        if new is None:
            continue
        if new.values and "values" not in folder.items.get(key, {}) and not find_reference(new.content):
            export = action("config export", folder=str(folder.path))
            remedy = t"{export} updates the file, and `values: false` in its item replaces the template"
            yield t"{'/'.join(key)} is a template on the server, but its file has no references: {remedy}"
        if old is None:
            continue
        if key[2].startswith("cipher-") and old.config.encrypted_data_key and not new.encrypted_data_key:
            yield f"{'/'.join(key)} is encrypted, and the folder has no encryptedDataKey for it"
        elif hiding.writes_mask(old.config.content, new.content, new.type, key[2]):
            yield f"{'/'.join(key)} {_MASKED}"
