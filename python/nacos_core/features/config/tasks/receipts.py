"""The warnings in the receipt of a write about its content: all that keeps a new version from working."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.suggestions import explain_unknown_namespace
from nacos_core.domain.config import warnings
from nacos_core.domain.values.references import find_reference
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.features.config.tasks.validation import ContentValidator
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.formats.content_types import format_of
from nacos_core.formats.references import number_references
from nacos_core.formats.validation.schema import TYPES, Subject, ValidationResult, explain_unenforced
from nacos_core.results.receipts import OverdueCheck
from nacos_core.server.authorization import may_enter, may_view

if TYPE_CHECKING:
    from nacos_core.server.context import Context
    from nacos_core.server.receipts import Draft


async def find_warnings(context: "Context", draft: "Draft") -> list[str]:
    """See ``Step.warn``."""
    edit, sent = draft.commands[0], draft.sent_attributes
    if sent is None or not isinstance(edit, ConfigEdit) or (new := edit.new_version(context.hub.configs)) is None:
        return []
    return [
        *_warn_of_schema(context, draft, edit, sent),
        *await _warn_of_content(context, draft, edit, new, sent),
        *_warn_of_namespace(context, draft, edit.namespace),
    ]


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
    if new.encrypted_data_key:
        return []
    if not new.is_template and (reference := find_reference(new.content.decode())):
        return [warnings.describe_unfilled(reference)] if sent.get("values") is None else []
    type = new.type if sent.get("type") else format_of(edit.data_id, new.type)
    if type not in TYPES:
        return []
    if len(new.content) > TYPES[type]:
        return warnings.describe_syntax(edit.data_id, type, ValidationResult.UNKNOWN, "it is too long")
    content = number_references(new.content.decode()).encode() if new.is_template else new.content
    subject = Subject(*edit.key, type=type, schema="", content=content, sets_schema=False)
    if result := await context.own(ContentValidator).inspect(subject, draft.wait_seconds):
        return warnings.describe_syntax(edit.data_id, type, *result)
    why = f"the check has not ended within {draft.wait_seconds:g} s"
    (warning,) = warnings.describe_syntax(edit.data_id, type, ValidationResult.UNKNOWN, why)
    draft.overdue = OverdueCheck(type, warning)
    return [warning]


def _warn_of_namespace(context: "Context", draft: "Draft", namespace: str) -> Iterator[str]:
    namespaces = context.state[Namespaces]
    if namespace == DEFAULT_NAMESPACE or namespaces.get(namespace) is not None:
        return
    names = {DEFAULT_NAMESPACE: "", **{each.namespace: each.name for each in namespaces}}
    known = {id: name for id, name in names.items() if may_enter(context, draft.request, id)}
    yield f"published, but {explain_unknown_namespace(namespace, known)}"
