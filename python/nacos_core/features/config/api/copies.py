"""What clones and imports have in common: where they write to, and how they fail.

As in Nacos, a copy that cannot be made has status 200, and the code says why.
"""

from functools import partial
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.namespaces import NamespaceAbsent
from nacos_core.errors import CommandRefused, ConfigRefused, OverQuota, read_refusal
from nacos_core.features.config import copies
from nacos_core.features.config.api.bulk_writes import apply_bulk
from nacos_core.features.config.copies import Policy
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.results.changes import BulkKind
from nacos_core.results.config import BulkResult
from nacos_core.server import responses
from nacos_core.server.authorization import author_of, check, check_namespace, config_reader
from nacos_core.server.call import Call
from nacos_core.server.parameters import Input, Parameters, composed
from nacos_core.server.responses import Code, Reply
from nacos_core.server.review_terms import wants_review

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from nacos_core.features.config.commands import PublishConfig
    from nacos_core.replication.proposals import Result


class NotCopied(Exception):
    """The copy cannot be made, with the code of the reason."""

    def __init__(self, code: Code, text: str = "") -> None:
        super().__init__(text)
        self.code = code


def _read_target(call: Call, console: str | None, own: str | None, import_v1: str | None) -> str:
    return namespace_of(console or own or import_v1)


def _read_author(call: Call, v1: str | None, own: str | None) -> str | None:
    return author_of(call.context, call.request, v1 or own)


# The body is not a form, so these parameters are in the query.
_POLICY: Final = composed(
    lambda call, text: "ABORT" if text is None else text,
    Input("policy", "Existing configurations: ABORT (default), SKIP or OVERWRITE.", in_query=True),
)
TARGET_INPUT: Final = Input("targetNamespaceId", "Id of the namespace to write to.", in_query=True)
NAMESPACE_INPUT: Final = Input(
    "namespaceId",
    "Id of the namespace to write to; for a clone with `targetNamespaceId`, of the one to read from.",
    v1="tenant",
    in_query=True,
)
_TARGET: Final = composed(
    _read_target,
    TARGET_INPUT,
    NAMESPACE_INPUT,
    Input("namespace", "Id of the namespace to write to.", versions=(1,), in_query=True),
)
_AUTHOR: Final = composed(
    _read_author,
    Input("src_user", "User for the history, if authentication is off.", in_query=True),
    Input("srcUser", "User for the history, if authentication is off.", v1="src_user", in_query=True),
)


class CopyTarget(Parameters):
    """Where and how copies are written."""

    policy: str = _POLICY
    namespace: str = _TARGET
    author: str | None = _AUTHOR

    @property
    def replaces(self) -> bool:
        """Return whether existing configurations are overwritten."""
        return self.policy == Policy.OVERWRITE.value


def check_target(call: Call, asked: CopyTarget) -> Policy:
    """Check that the namespace exists and may be written to, and return the policy."""
    policy, namespace = Policy.named(asked.policy), asked.namespace
    check_key(namespace, "", "")
    # Users without permission must not find out which namespaces exist.
    check_namespace(call.context, call.request, namespace)
    if namespace != DEFAULT_NAMESPACE and not call.context.own(NamespaceService).is_created(namespace):
        raise NotCopied(NamespaceAbsent.code, namespace)
    return policy


def check_write(call: Call, command: "PublishConfig") -> None:
    """Raise ``Denied`` unless the user may publish this copy."""
    check(call.context, call.request, "w", "config", (command.namespace, command.group, command.data_id))


async def write_copies(
    call: Call, kind: BulkKind, asked: CopyTarget, commands: "list[PublishConfig]", policy: Policy
) -> BulkResult:
    """Publish the copies. Only a concurrent write can make some of them fail.

    Raises:
        ConfigRefused, CommandRefused: a content is invalid, or one of the copies would be refused. Nothing was written.
        Submitted: the sender has asked for a review.
    """
    context, request = call.context, call.request
    explain = partial(hide_usage, config_reader(context, request), asked.namespace)
    try:
        if wants_review(request):  # the reviewer sees what the policy would write now; this always raises
            await context.writes.apply_all(copies.planned(commands, policy, context.hub.configs.md5), request, 1)
        await _check_together(call, copies.planned(commands, policy, context.hub.configs.md5))
        return await copies.write(commands, policy, _Runner(call, kind, asked.author), explain)
    except (ConfigRefused, OverQuota) as error:
        raise explain(error) from None


async def _check_together(call: Call, commands: "Iterable[PublishConfig]") -> None:
    """Raise the refusal that a copy would get only after the earlier ones were written."""
    wanted: list[tuple[str, str, str, bytes]] = []
    templates: set[Key] = set()

    def add(command: "PublishConfig") -> None:
        if command.values:
            templates.add(command.key)
        elif command.key in templates and not command.create_only:
            why = "would get a template and then a plain content: choose one of them"
            raise CommandRefused(f"{'/'.join(command.key)} {why}. Nothing was written")
        wanted.append((*command.key, command.content))

    await call.context.background.for_each(commands, add)
    if refusal := call.context.hub.configs.check_quotas(wanted):
        kind, text = refusal
        raise read_refusal(kind, f"{text}. Nothing was written")


class _Runner:
    """Implements ``copies.Runner`` for a request."""

    def __init__(self, call: Call, kind: BulkKind, author: str | None) -> None:
        self._apply = partial(apply_bulk, call, kind, author)
        self.for_each = call.context.background.for_each

    async def apply_all(
        self, commands: "Iterable[PublishConfig]", at_once_count: int, is_last: "Callable[[Result], bool]"
    ) -> "list[Result]":
        return await self._apply(commands, at_once_count, is_last)


def refuse(call: Call, error: NotCopied) -> Reply:
    """Return the response for a copy that was not made."""
    code, text = error.code
    message = f"{text}: {error}" if str(error) else text
    data: dict[str, object] = {"succCount": 0}
    if call.version == 3 and error.code in (responses.DATA_EMPTY, responses.METADATA_ILLEGAL):
        message, data["detail"] = text, message  # clients of Nacos compare these messages
    return Reply(200, call.style.headers, responses.failure((code, message), data))
