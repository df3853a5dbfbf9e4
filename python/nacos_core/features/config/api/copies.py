"""What clones and imports have in common: where they write to, and how they fail.

As in Nacos, a copy that cannot be made has status 200, and the code says why.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Final

from msgspec.structs import replace

from nacos_core.common.names import DEFAULT_NAMESPACE, Key, namespace_of
from nacos_core.common.objections import Objection
from nacos_core.domain.config.applies import CHANGES_COUNT_MAX
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.namespaces import NamespaceAbsent
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused, ConfigRefused, OverQuota, read_refusal
from nacos_core.features.config import copies
from nacos_core.features.config.api.applies import write_apply
from nacos_core.features.config.api.bulk_writes import apply_bulk, label_bulk
from nacos_core.features.config.change_sets import CHANGES_BYTES_MAX, ApplyChanges, ConfigChange, revision_of
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.copies import Policy
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.releases import find_release
from nacos_core.features.config.versions import list_differences
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.replication.proposals import Result, Unapplied
from nacos_core.results.changes import BulkKind
from nacos_core.results.config import BulkResult, Name
from nacos_core.server import responses
from nacos_core.server.authorization import author_of, check, check_namespace, config_reader, may, may_view
from nacos_core.server.call import Call
from nacos_core.server.forecasts import is_forecast
from nacos_core.server.objections import is_own_writer, read_confirmed, require_confirmed
from nacos_core.server.parameters import Input, Parameters, composed
from nacos_core.server.responses import Code, Reply
from nacos_core.server.review_terms import wants_review

_NOT_ATOMIC: Final = Objection(
    "not-atomic",
    "these copies are too large to be written all or nothing, so a failure could stop them halfway, "
    "and they cannot be undone as a whole",
    f"copy at most {CHANGES_COUNT_MAX} configurations and {CHANGES_BYTES_MAX >> 20} MiB at once",
)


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


def check_write(call: Call, command: PublishConfig) -> None:
    """Raise ``Denied`` unless the user may publish this copy."""
    check(call.context, call.request, "w", "config", (command.namespace, command.group, command.data_id))


async def write_copies(
    call: Call,
    kind: BulkKind,
    asked: CopyTarget,
    commands: list[PublishConfig],
    policy: Policy,
    objections: Sequence[Objection] = (),
) -> BulkResult | Unapplied:
    """Publish the copies: for our own writers all or nothing, and for the tools of Nacos one by one, as it does.

    Args:
        objections: those that the source has caused. They concern only our own writers.

    Raises:
        ConfigRefused, CommandRefused: a content is invalid, or one of the copies would be refused. Nothing was written.
    """
    context, request = call.context, call.request
    explain = partial(hide_usage, config_reader(context, request), asked.namespace)
    plan = partial(copies.planned, commands, policy, context.hub.configs.md5)
    try:
        if not is_own_writer(request):
            await _check_together(call, plan())
            return await copies.write(commands, policy, _Runner(call, kind, asked.author, ()), explain)
        await context.writes.confirm()
        whole, result = await _join(call, commands, policy, asked.author)
        if wants_review(request):  # the reviewer sees what the policy would write now
            submitted = await context.writes.apply_all(plan(), request, 1, known_objections=objections)
            assert isinstance(submitted, Unapplied), "no write for a review is applied"
            return submitted
        await _check_together(call, plan())
        equal_count = await _drop_equal(call, commands, whole) if policy is Policy.OVERWRITE else 0
        if not commands:
            require_confirmed(objections, read_confirmed(request))
            if call.draft is not None:
                call.draft.is_needless = True
            return result
        if not _fits_one_entry(call, whole):
            objections = [*objections, _NOT_ATOMIC]
        elif whole.changes:
            await context.background.run_steps(whole.fill_all(context.state))
            # An apply without an effect would be listed as a change. For a user who may only write, "unchanged" would
            # confirm a guess of the contents.
            is_known = all(each.base and may_view(context, request, each.command.key) for each in whole.changes)
            label = label_bulk(call, kind, asked.author)
            answer = await write_apply(call, whole, label=label, known_objections=objections, skips_unchanged=is_known)
            if not isinstance(answer, Unapplied):
                return result
            if is_forecast(request):
                return answer
        copied = await copies.write(commands, policy, _Runner(call, kind, asked.author, objections), explain)
        if not isinstance(copied, Unapplied):
            copied.succ_count += equal_count
        return copied
    except (ConfigRefused, OverQuota) as error:
        raise explain(error) from None


async def _join(
    call: Call, commands: list[PublishConfig], policy: Policy, author: str | None
) -> tuple[ApplyChanges, BulkResult]:
    """Return the copies as one command, and its result. Raise ``ConfigRefused`` if the policy would stop at one."""
    whole, result = ApplyChanges([], source_user=author), BulkResult(0, 0)

    def add(command: PublishConfig) -> None:
        old = call.context.hub.configs.get(*command.key)
        if old is None or policy is Policy.OVERWRITE:
            whole.changes.append(ConfigChange(replace(command, create_only=False), revision_of(old)))
            result.succ_count += 1
        else:
            result.skip(Name(command.data_id, command.group))

    await call.context.background.for_each(commands, add)
    if policy is Policy.ABORT and result.skip_data:
        first, more = result.skip_data[0], f" and {result.skip_count - 1} more" if result.skip_count > 1 else ""
        why = f"{first.group}/{first.data_id}{more} {'exist' if more else 'exists'} already"
        raise ConfigRefused(f"nothing was written, because {why}: choose the policy skip or overwrite")
    return whole, result


async def _drop_equal(call: Call, commands: list[PublishConfig], whole: ApplyChanges) -> int:
    """Remove the copies that change nothing, and return their number. They would get a new time of their change.

    One stays if the user may not read it, because that would confirm a guess, or if its rollout must object.
    """
    context, counts, kept = call.context, Counter[Key](), list[tuple[PublishConfig, ConfigChange]]()

    def add(pair: tuple[PublishConfig, ConfigChange]) -> None:
        command, key = pair[0], pair[0].key
        old = context.hub.configs.get(*key)
        is_comparable = counts[key] == 1 and may(context, call.request, "r", "config", key)
        if (
            old is None
            or not is_comparable
            or list_differences(old, command)
            or find_release(context.hub.configs, key, RELEASE)
        ):
            kept.append(pair)

    await context.background.for_each(commands, lambda each: counts.update([each.key]))
    await context.background.for_each(zip(commands, whole.changes, strict=True), add)
    equal_count = len(commands) - len(kept)
    commands[:], whole.changes[:] = [each for each, _ in kept], [each for _, each in kept]
    return equal_count


def _fits_one_entry(call: Call, whole: ApplyChanges) -> bool:
    """Return whether the new contents, and those that an undo needs, are within the limits of an apply."""
    if len(whole.changes) > CHANGES_COUNT_MAX:
        return False
    new = [each for each in whole.edits() if isinstance(each, PublishConfig)]
    old = filter(None, (call.context.hub.configs.get(*each.key) for each in new))
    sizes = (sum(len(each.content) + len(each.schema or "") for each in side) for side in (new, old))
    return max(sizes) <= CHANGES_BYTES_MAX


async def _check_together(call: Call, commands: Iterable[PublishConfig]) -> None:
    """Raise the refusal that a copy would get only after the earlier ones were written."""
    wanted: list[tuple[str, str, str, bytes]] = []
    templates: set[Key] = set()

    def add(command: PublishConfig) -> None:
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

    def __init__(self, call: Call, kind: BulkKind, author: str | None, objections: Sequence[Objection]) -> None:
        self._apply = partial(apply_bulk, call, kind, author, objections=objections)
        self.for_each = call.context.background.for_each

    async def apply_all(
        self, commands: Iterable[PublishConfig], at_once_count: int, is_last: Callable[[Result], bool]
    ) -> list[Result] | Unapplied:
        return await self._apply(commands, at_once_count, is_last)


def refuse(call: Call, error: NotCopied) -> Reply:
    """Return the response for a copy that was not made."""
    code, text = error.code
    message = f"{text}: {error}" if str(error) else text
    data: dict[str, object] = {"succCount": 0}
    if call.version == 3 and error.code in (responses.DATA_EMPTY, responses.METADATA_ILLEGAL):
        message, data["detail"] = text, message  # clients of Nacos compare these messages
    return Reply(200, call.style.headers, responses.failure((code, message), data))
