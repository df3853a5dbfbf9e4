"""The warnings in the receipt of a write: all that keeps a new version from its clients, or from working."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from nacos_core.common.names import DEFAULT_NAMESPACE, Key
from nacos_core.domain.config import warnings
from nacos_core.domain.values.references import find_reference
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig, RollbackConfig
from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.features.config.folders import ApplyFolder
from nacos_core.features.config.gray_commands import PromoteGray, WithGray
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.releases import find_unchanged, is_step
from nacos_core.features.config.tasks.validation import ContentValidator
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.formats.content_types import format_of
from nacos_core.formats.validation.schema import TYPES, Subject, ValidationResult, explain_unenforced
from nacos_core.server.authorization import may_enter, may_view

if TYPE_CHECKING:
    from nacos_core.replication.commands import Command
    from nacos_core.server.context import Context
    from nacos_core.server.receipts import Draft


async def find_warnings(context: "Context", draft: "Draft") -> list[str]:
    """See ``Step.warn``."""
    of_releases = await _warn_of_releases(context, draft)
    edit, sent = draft.commands[0], draft.sent_attributes
    if sent is None or not isinstance(edit, ConfigEdit) or (new := edit.new_version(context.hub.configs)) is None:
        return of_releases
    return [
        *_warn_of_schema(context, draft, edit, sent),
        *of_releases,
        *await _warn_of_content(context, draft, edit, new, sent),
        *_warn_of_namespace(context, draft, edit.namespace),
    ]


async def _warn_of_releases(context: "Context", draft: "Draft") -> list[str]:
    """Name the gray releases whose clients do not get the new formal versions."""
    configs = context.hub.configs
    if not configs.gray_count():
        return []
    if any(isinstance(each, ApplyFolder) for each in draft.commands[:2]):  # alone or inside the start of a rollout
        return []  # its plan has named them
    changed = _ChangedVersions()
    await context.background.for_each(draft.commands, changed.add)
    is_key_obvious = len(changed.formal_keys) == 1 and not _has_indirect_keys(draft)
    is_applied = "done" in draft.changes.values()
    found: list[str] = []

    def describe(key: Key) -> None:
        names = find_unchanged(configs, key, changed.releases)
        if not (names and may_view(context, draft.request, key)):
            return
        for name in names:
            if is_step(configs, key, name):
                found.extend(_warn_of_rollout(key, is_applied=is_applied, is_unchanged=not draft.changes))
            elif is_key_obvious:
                found.append(warnings.describe_release(name))
            else:
                found.append(warnings.describe_release_of(key, name))

    await context.background.for_each(changed.formal_keys, describe)
    return found


class _ChangedVersions:
    """The formal versions and the gray releases to which commands give a new content."""

    def __init__(self) -> None:
        self.formal_keys: dict[Key, None] = {}
        """In the order of the commands."""
        self.releases: set[tuple[Key, str]] = set()

    def add(self, command: "Command") -> None:
        """Take in one command."""
        if isinstance(command, Refill) and command.release:
            self.releases.add((command.key, command.release))
        elif isinstance(command, PublishConfig | RollbackConfig | PromoteGray | Refill):
            self.formal_keys[command.key] = None
        elif isinstance(command, WithGray):  # its release becomes the formal version later
            self.formal_keys[command.release.key] = None
            self.releases.add((command.release.key, command.release.name))


def _warn_of_rollout(key: Key, *, is_applied: bool, is_unchanged: bool) -> Iterator[str]:
    """Say what a write means for a rollout of its configuration. One that starts a rollout itself gets no warning."""
    if is_applied:
        yield f"a rollout of {'/'.join(key)} was running, and a new version aborts it"
    elif is_unchanged:
        yield f"a rollout of {'/'.join(key)} goes on, and will replace this version"


def _has_indirect_keys(draft: "Draft") -> bool:
    """Return whether the sender has named an archive, a folder, a change or a value instead of a configuration."""
    return draft.is_bulk or isinstance(draft.commands[0], ApplyChanges) or isinstance(draft.commands[-1], Refill)


def _warn_of_schema(
    context: "Context", draft: "Draft", edit: ConfigEdit, sent: Mapping[str, str | None]
) -> Iterator[str]:
    """Warn when a schema or its type is set. Each later publication would only repeat that."""
    config = context.hub.configs.get(*edit.key)
    if config is None or not (config.schema or "").strip() or not isinstance(edit, PublishConfig):
        return
    is_concerned = sent.get("schema") or (sent.get("type") and may_view(context, draft.request, edit.key))
    if is_concerned and (why := explain_unenforced(context.settings.config_validation, config.type)):
        yield warnings.describe_unenforced(edit.data_id, why)


async def _warn_of_content(
    context: "Context", draft: "Draft", edit: ConfigEdit, new: NewVersion, sent: Mapping[str, str | None]
) -> list[str]:
    if new.encrypted_data_key or new.is_template:
        return []
    if reference := find_reference(new.content.decode()):
        return [warnings.describe_unfilled(reference)] if sent.get("values") is None else []
    type = new.type if sent.get("type") else format_of(edit.data_id, new.type)
    if type not in TYPES:
        return []
    if len(new.content) > TYPES[type]:
        return warnings.describe_syntax(edit.data_id, type, ValidationResult.UNKNOWN, "it is too long")
    subject = Subject(*edit.key, type=type, schema="", content=new.content, sets_schema=False)
    verdict, why = await context.own(ContentValidator).inspect(subject, draft.wait_seconds)
    return warnings.describe_syntax(edit.data_id, type, verdict, why)


def _warn_of_namespace(context: "Context", draft: "Draft", namespace: str) -> Iterator[str]:
    namespaces = context.state[Namespaces]
    if namespace == DEFAULT_NAMESPACE or namespaces.get(namespace) is not None:
        return
    known = (DEFAULT_NAMESPACE, *(each.namespace for each in namespaces))
    similar = [it for it in known if it.lower() == namespace.lower() and may_enter(context, draft.request, it)]
    yield f"published, but there is no namespace {namespace}" + (f"; is {similar[0]} meant?" if similar else "")
