"""Searches and errors that reveal nothing about configurations that the user may not read (docs/reference/users.md)."""

from collections.abc import Callable

from nacos_core import _core
from nacos_core._core import ConfigView
from nacos_core.common.objections import Objection
from nacos_core.errors import ConfigRefused, Denied, NacosCoreError, OverQuota, QuotaLevel
from nacos_core.features.config.commands import PublishConfig, RollbackConfig
from nacos_core.features.config.error_redaction import NO_DETAILS, hide_usage
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.formats.validation.schema import is_schema
from nacos_core.server.authorization import ANY, REFUSED, Action, check, config_reader, may
from nacos_core.server.call import Call, Deferred
from nacos_core.server.objections import Doubted
from nacos_core.server.streaming import each_found


async def find_by_ids(call: Call, action: Action, namespace: str | None, ids: set[int]) -> _core.ConfigSearch:
    """Return the configurations with these ids in a namespace, or in all (None).

    Unknown ids are ignored only if the user has the permission for everything that was searched. Other users get the
    same refusal for an unknown id as for a forbidden one, because ids can be guessed.

    Raises:
        Denied: the user lacks the permission for one of the ids.
    """
    context, request = call.context, call.request
    search = _core.ConfigSearch(namespace, ids=ids)
    await context.background.run_in_slices(lambda: context.hub.configs.search(search))
    if may(context, request, action, "config", (namespace or ANY, ANY, ANY)):
        return search
    rest_count = len(ids)

    def count(each: tuple[str, str, str, ConfigView]) -> None:
        nonlocal rest_count
        rest_count -= may(context, request, action, "config", each[:3])

    await context.background.for_each(each_found(search), count)
    if rest_count:
        text = f"User '{request.user}' needs the right '{action}' on all that these ids stand for, and all must exist."
        raise Denied(f"{REFUSED} {text}")
    return search


def propose_stored(
    call: Call,
    command: PromoteGray | PublishConfig | RollbackConfig,
    explain: Callable[[NacosCoreError], Exception] = lambda error: error,
) -> Deferred:
    """Publish a content that is already stored, and answer with its MD5: an empty one if the user may not read it.

    Raises:
        Denied: the user may not read the content, and the result would confirm or refute a guess of it.
    """
    context, request = call.context, call.request
    key = command.namespace, command.group, command.data_id
    may_read = may(context, request, "r", "config", key)
    current = context.hub.configs.get(*key)
    # A writer can put a guess into the schema.
    if current is not None and is_schema(current.schema):
        check(context, request, "r", "config", key)

    def hide(error: NacosCoreError) -> Exception:
        is_too_large = isinstance(error, OverQuota) and error.level is QuotaLevel.SIZE
        if not may_read and isinstance(error, Doubted):  # their texts describe the content
            return Doubted(
                [Objection(it.code, "this version looks like a mistake", NO_DETAILS) for it in error.objections]
            )
        if not may_read and (is_too_large or isinstance(error, ConfigRefused)):
            return ConfigRefused(f"this version of {key[1]}/{key[2]} cannot be published: {NO_DETAILS}")
        return explain(hide_usage(config_reader(context, request), command.namespace, error))

    return call.propose(command, lambda md5: {"md5": md5 if may_read else ""}, hide)
