"""The differences between a folder and a server, and the checks of new contents (docs/reference/git.md)."""

import hashlib
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.client.administration.folders import checkout
from nacos_core.client.administration.folders import values as config_values
from nacos_core.client.administration.folders.line_ends import choose_content
from nacos_core.client.administration.folders.validation import find_invalid
from nacos_core.client.administration.folders.values import ValuePlan
from nacos_core.client.administration.terms import Progress
from nacos_core.client.any_server import configs
from nacos_core.client.any_server.model import Config, DecryptedConfig, split_tags, stored_type
from nacos_core.client.any_server.server import Server, run_all
from nacos_core.client.errors import AccessDenied, NotFound, NotSupported, ServerRefused
from nacos_core.client.spelling import option
from nacos_core.client.values import NO_VALUES
from nacos_core.common.names import DEFAULT_NAMESPACE, Key
from nacos_core.common.optional_core import HAS_CORE
from nacos_core.domain.ai import rules
from nacos_core.domain.ai.rules import LATEST_GROUP, VERSIONS_GROUP
from nacos_core.domain.config.attributes import ATTRIBUTES, by_field
from nacos_core.domain.config.rules import read_values
from nacos_core.domain.values.references import find_reference
from nacos_core.errors import SettingsError
from nacos_core.formats.content_types import type_of_name, type_of_new_template
from nacos_core.formats.difference import unified
from nacos_core.formats.masking import hiding
from nacos_core.formats.validation import schema
from nacos_core.results.applies import Action
from nacos_core.seeds.folder import SeedFolder, locate_configs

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
    "has the marks of a merge conflict": re.compile(r"^<{7} .*$\n(?:(?!<{7} ).*\n)*?>{7} ", re.M),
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
        return unified(*contents, f"server/{self.name}", f"folder/{self.name}")


@dataclass(slots=True)
class Plan:
    """What makes a server match a folder."""

    is_atomic: bool
    """Whether the server can apply it all or nothing."""
    namespaces: list[str] = field(default_factory=list)
    """Those that were compared."""
    steps: list[Step] = field(default_factory=list)
    unchanged: dict[Key, Current] = field(default_factory=dict)
    counts: dict[str, int] = field(default_factory=dict)
    """Number of configurations in the namespaces that are pruned."""
    new_namespaces: list[str] = field(default_factory=list)
    unmanaged: list[Key] = field(default_factory=list)
    """Configurations that only the server has, and that stay."""
    blank: dict[Key, bool] = field(default_factory=dict)
    """Configurations whose files are blank, and whether the server has them."""
    kept: dict[Key, str] = field(default_factory=dict)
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
    folder = SeedFolder(path, logs_blank=False)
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


async def list_keys(server: Server, namespace: str) -> dict[Key, str]:
    """Return the MD5 of each configuration of a namespace; an empty one if the server does not list it."""
    pages = [page async for page in configs.list_configs(server, namespace)]
    return {(namespace, *key): listed.md5 for page in pages for key, listed in page.items()}


async def read_configs(server: Server, listed: dict[Key, str]) -> dict[Key, Current]:
    """Return those of these configurations that exist, with all attributes. They are of one namespace."""
    if not listed:
        return {}
    if server.is_own:
        found = await server.admin.read_many(VERSION_PATH, [query_of(key) for key in listed])
        return {key: _read_version(key, each) for key, each in zip(listed, found, strict=True) if each}
    namespace = next(iter(listed))[0]
    loaded = await configs.load_configs(server, namespace, dict.fromkeys(key[1:] for key in listed))  # type: ignore[arg-type]
    return {(namespace, *each.key): _read_foreign(each, listed[namespace, *each.key]) for each in loaded}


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
    return Current(Config(**fields), hashlib.md5(config.content.encode(), usedforsecurity=False).hexdigest())


async def make_plan(
    server: Server,
    folder: SeedFolder,
    namespaces: list[str],
    group: str,
    *,
    prunes: bool,
    line_ends: str,
    progress: Progress | None,
) -> Plan:
    """Compare these namespaces of a folder with a server. An empty group stands for all."""
    plan = Plan(server.is_own and await _has_applies(server), namespaces)
    created = {each.id for each in await server.namespaces(is_brief=True)} | {DEFAULT_NAMESPACE}
    for number, namespace in enumerate(namespaces):
        if progress:
            progress(number, len(namespaces))
        wanted = sorted(key for key in folder.seeds.configs if key[0] == namespace and group in ("", key[1]))
        blank = [key for key in folder.blank if key[0] == namespace and group in ("", key[1])]
        try:
            listed = await list_keys(server, namespace)
        except AccessDenied:
            if prunes:
                raise
            listed = dict.fromkeys([*wanted, *blank], "")  # the user may have rights for only some groups
        if namespace not in created and not listed:
            plan.new_namespaces.append(namespace)
        if not _has_configs(folder, namespace):
            continue
        count, listed = len(listed), {key: md5 for key, md5 in listed.items() if group in ("", key[1])}
        others = sorted(key for key in listed.keys() - folder.paths if group or key[1] not in REGISTRY_GROUPS)
        plan.kept |= checkout.find_kept(folder, others)
        others = [key for key in others if key not in plan.kept]
        needed = {*folder.paths, *(others if prunes else ())}
        current = await read_configs(server, {key: md5 for key, md5 in listed.items() if key in needed})
        plan.blank |= {key: key in current for key in blank}
        for key in wanted:
            old = current.get(key)
            new = complete(server, folder, key, old and old.config, line_ends)
            plan.other_line_ends_count += new.content != folder.seeds.configs[key].content
            if old is not None and new == old.config:
                plan.unchanged[key] = old
            else:
                plan.steps.append(Step(key, old, new))
        if prunes:
            plan.steps += [Step(key, current[key], None) for key in others if key in current]
            plan.counts[namespace] = count
        else:
            plan.unmanaged += others
    if not HAS_CORE:
        await _check_names(server, folder, [each.key for each in plan.steps if each.old is None])
    await _add_values(server, folder, plan, namespaces, group, prunes=prunes)
    if progress:
        progress(len(namespaces), len(namespaces))
    return plan


async def _check_names(server: Server, folder: SeedFolder, keys: list[Key]) -> None:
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
    server: Server, folder: SeedFolder, plan: Plan, namespaces: list[str], group: str, *, prunes: bool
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
        limit = option("--group", "the argument group")
        values.warnings += [f"the value {each.name} differs, but {limit} changes no values" for each in values.steps]
        values.steps, values.missing_secrets, values.unchanged = [], [], {}
    unchanged = {key: each.config for key, each in plan.unchanged.items()}
    await config_values.fill_in(server.admin, values, folder, changed, unchanged)

    async def add_known(step: Step) -> Step:
        if step.old is None or step.key[0] not in values.with_secrets:
            return step
        found = await config_values.find_secret_texts(server.admin, *step.key)
        return step._replace(known=found.get(step.key, ()))

    plan.steps = await run_all(add_known, plan.steps)


async def _has_applies(server: Server) -> bool:
    try:
        await server.admin.request("GET", f"{APPLY_PATH}/list", {})
    except NotFound:
        return False
    return True


def complete(server: Server, folder: SeedFolder, key: Key, old: Config | None, line_ends: str) -> Config:
    """Return the version that the folder asks for. Attributes that it does not manage are those of the old version."""
    given, item = folder.seeds.configs[key], folder.items.get(key)
    new = old or Config(group=key[1], data_id=key[2], content="", type=type_of_name(key[2]))
    fields: dict[str, Any] = {"content": choose_content(given.content, new.content, line_ends)}
    if item is not None or fields["content"] != new.content:
        fields["encrypted_data_key"] = given.encrypted_data_key or ""
    if given.type:
        fields["type"] = stored_type(given.type)
    for name in ATTRIBUTES:
        # A schema and a template are protections, so only an item that names them removes them.
        if getattr(given, name) or (item is not None and (name not in ("schema", "values") or name in item)):
            fields[name] = read_values(given.values) if name == "values" else getattr(given, name)
    if fields.get("values") and not (given.type or new.values):
        fields["type"] = type_of_new_template(key[2], new.type)
    if old is not None and not server.is_own and not fields.get("values"):
        unknown = ("type", *ATTRIBUTES) if server.is_rnacos else _NOT_SHOWN_BY_NACOS_3 if server.version == 3 else ()
        has_same_tags = split_tags(fields.get("tags", old.tags)) == split_tags(old.tags)
        known = {
            name: value
            for name, value in fields.items()
            if name not in unknown and (name != "tags" or not has_same_tags)
        }
        if msgspec.structs.replace(old, **known) == old:
            return old
    return msgspec.structs.replace(new, **fields)


async def find_mistakes(plan: Plan) -> tuple[list[str], list[str]]:
    """Check the new contents against their types and schemas. Return the errors, and what could not be checked."""
    errors, warnings, subjects = [], [], []
    refilled = [Step(key, each, each.config) for key, each in plan.unchanged.items() if key in plan.values.finished]
    for key, old, new, _ in (*plan.steps, *refilled):
        if new is None or new.encrypted_data_key:
            continue
        for why, pattern in _LEFTOVERS.items():
            if pattern.search(new.content) and not (old and pattern.search(old.config.content)):
                errors.append(f"{'/'.join(key)} {why}")
        if old is None and hiding.writes_mask("", new.content, new.type, key[2]):
            errors.append(f"{'/'.join(key)} {_MASKED}")
        if new.values and key not in plan.values.finished:  # the plan has the reason
            continue
        type, text = new.type if new.type in schema.TYPES else "", new.schema.strip()
        content, mask = (plan.values.finished[key], hiding.MASK) if new.values else (new.content, "")
        subject = schema.Subject(*key, type=type, schema=text, content=content.encode(), sets_schema=True, mask=mask)
        if text and type not in schema.DOCUMENT_TYPES and old and old.config.type in schema.DOCUMENT_TYPES:
            errors.append(f"{key[0]}: {schema.build_refusal(subject, schema.ValidationResult.EVADED, new.type)}")
        elif text and find_spec("jsonschema_rs") is None:
            errors.append(f"{'/'.join(key)} has a schema: install nacos-core[schema] to check it")
        elif subject.too_long or len(subject.content) > schema.TYPES.get(type, schema.CONTENT_BYTES_MAX):
            warnings.append(f"{'/'.join(key)} is too long to be checked as {type}")
        elif type or text:
            subjects.append(subject)
    for subject, verdict, why in await find_invalid(subjects):
        found = warnings if verdict is schema.ValidationResult.UNKNOWN else errors
        found.append(f"{subject.namespace}: {schema.build_refusal(subject, verdict, why)}")
    return errors, warnings


def find_unmarked(plan: Plan, folder: SeedFolder) -> Iterator[str]:
    """Yield a warning for each file with references whose item does not say whether it is a template."""
    versions = {key: each.config for key, each in plan.unchanged.items()} | {
        it.key: it.new for it in plan.steps if it.new
    }
    warnings = {}
    for key, config in sorted(versions.items()):
        if "values" not in folder.items.get(key, {}) and (reference := find_reference(config.content)):
            effect = "new namespaces and tests would get" if config.values else "clients get"
            remedy = "give its item in the metadata `values: true`, or `values: false` if that is meant"
            warnings[folder.paths[key]] = f"is not marked as a template, so {effect} {reference} as it is: {remedy}"
    return (f"{path} {text}" for path, text in warnings.items())


def find_losses(plan: Plan, folder: SeedFolder) -> Iterator[str]:
    """Yield an error for each change that would destroy a secret, an encryption or a template."""
    for key, old, new, _ in plan.steps:
        if new and new.values and "values" not in folder.items.get(key, {}) and not find_reference(new.content):
            remedy = "`config export --folder` updates the file, and `values: false` in its item replaces the template"
            yield f"{'/'.join(key)} is a template on the server, but its file has no references: {remedy}"
        if (
            old
            and new
            and old.config.encrypted_data_key
            and not new.encrypted_data_key
            and key[2].startswith("cipher-")
        ):
            yield f"{'/'.join(key)} is encrypted, and the folder has no encryptedDataKey for it"
        elif old and new and hiding.writes_mask(old.config.content, new.content, new.type, key[2]):
            yield f"{'/'.join(key)} {_MASKED}"
