"""Bulk writes of configurations by an import or a clone, and their policy for existing configurations."""

from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from typing import TYPE_CHECKING, Protocol

import msgspec

from nacos_core.common.partial_writes import explain_stop
from nacos_core.errors import AlreadyExists, ConfigRefused, InvalidParameter, NacosCoreError, OverQuota
from nacos_core.results.config import BulkResult, Name

if TYPE_CHECKING:
    from nacos_core.features.config.commands import PublishConfig
    from nacos_core.replication.proposals import Result, Unapplied


CONCURRENT_COUNT = 64
_OF_ONE_CONFIG = (AlreadyExists, OverQuota, ConfigRefused)
"""Errors after which the other configurations can still be written."""


class Policy(Enum):
    """Policy for configurations that exist already (protocol/semantics.md section 4.4)."""

    ABORT = "ABORT"
    """Stop at the first existing configuration. Those that were written before stay."""
    SKIP = "SKIP"
    OVERWRITE = "OVERWRITE"

    @classmethod
    def named(cls, name: str) -> Policy:
        """Return the policy with this name. Raise ``InvalidParameter`` if there is none."""
        try:
            return cls(name)
        except ValueError:
            known = ", ".join(policy.value for policy in cls)
            raise InvalidParameter(f"Parameter 'policy' is {name!r}, allowed are {known}") from None


class Runner(Protocol):
    """Makes the writes of one request, and long work, without delaying other requests."""

    async def apply_all(
        self, commands: Iterable[PublishConfig], at_once_count: int, is_last: Callable[[Result], bool]
    ) -> list[Result] | Unapplied:
        """See ``Writes.apply_all``."""

    async def for_each[Item](self, items: Iterable[Item], do: Callable[[Item], None]) -> None:
        """Call ``do`` for each item, in slices."""


def taken_from[Item](items: list[Item]) -> Iterator[Item]:
    """Yield the items in order and remove them from the list.

    Freeing a very long list at once would block other tasks. This way each item is freed as soon as the caller is done.
    """
    items.reverse()
    while items:
        yield items.pop()


def planned(
    commands: Iterable[PublishConfig], policy: Policy, find_md5: Callable[[str, str, str], str]
) -> Iterator[PublishConfig]:
    """Yield the commands that ``write`` would apply now."""
    for command in commands:
        if policy is Policy.OVERWRITE or not find_md5(*command.key):
            yield msgspec.structs.replace(command, create_only=policy is not Policy.OVERWRITE)
        elif policy is Policy.ABORT:
            return


async def write(
    commands: list[PublishConfig],
    policy: Policy,
    runner: Runner,
    explain: Callable[[OverQuota], object] = str,
) -> BulkResult | Unapplied:
    """Publish the configurations in order, and remove the commands from the list.

    Args:
        explain: returns the message for a configuration that exceeds a quota.

    Raises:
        NacosCoreError: the whole write was refused. Nothing was written.
        PartlyWritten: a part failed for another reason than its own configuration.
    """
    # ABORT must write one by one: nothing after the first failure may be written.
    aborts = policy is Policy.ABORT
    names: list[Name] = []
    copied = BulkResult(0, 0)

    def prepare(command: PublishConfig) -> PublishConfig:
        names.append(Name(command.data_id, command.group))
        return msgspec.structs.replace(command, create_only=policy is not Policy.OVERWRITE)

    def is_last(result: Result) -> bool:
        return isinstance(result, NacosCoreError) and (aborts or not isinstance(result, _OF_ONE_CONFIG))

    def count(result: Result) -> None:
        name = next(rest)
        match result:
            case AlreadyExists() if aborts:
                copied.fail_data.append(name)
            case AlreadyExists():
                copied.skip(name)
            case OverQuota():
                copied.fail_data.append(Name(name.data_id, name.group, str(explain(result))))
            case ConfigRefused():  # it would remove a protection
                copied.fail_data.append(Name(name.data_id, name.group, str(result)))
            case _:
                copied.succ_count += 1

    results = await runner.apply_all(map(prepare, taken_from(commands)), 1 if aborts else CONCURRENT_COUNT, is_last)
    if not isinstance(results, list):
        return results
    for each in results:
        if isinstance(each, NacosCoreError) and not isinstance(each, _OF_ONE_CONFIG):
            raise explain_stop(each, [(f"{it.group}/{it.data_id}",) for it in names], results)
    rest = taken_from(names)
    await runner.for_each(taken_from(results), count)
    await runner.for_each(rest, copied.skip)
    return copied
