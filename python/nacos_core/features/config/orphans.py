"""Finds the gray releases that must end because their configuration was removed (docs/reference/rollouts.md).

The commands that remove a configuration leave its releases, and all versions must apply them alike. Further commands
therefore end the releases. Orphans remain if a member stops in between, or if it runs 0.2.0. They end when the
configuration is removed or created again.
"""

import logging
from typing import TYPE_CHECKING

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import RemoveGray
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core._core import Configs


_logger = logging.getLogger(__name__)


def build_endings(configs: Configs, command: Command, after_id: int) -> list[RemoveGray]:
    """Return the commands that end the orphans of the configurations that an applied command has removed or created.

    Args:
        after_id: the last event of the history before the command was proposed.
    """
    if isinstance(command, RemoveConfig) and not configs.md5(*command.key):  # also if it did not exist before
        names = [each.name for each in configs.grays(*command.key)]
        newer = _find_newer(configs, command.key, after_id) if names else ()
        return [
            RemoveGray(
                *command.key,
                name=name,
                source_user=command.source_user,
                source_ip=command.source_ip,
                message=command.message,
            )
            for name in names
            if name not in newer
        ]
    if isinstance(command, PublishConfig) and not configs.grays(*command.key):  # the frequent case
        return []
    last_id = configs.last_event_id
    if last_id <= after_id:
        return []
    keys = {
        (each.namespace, each.group, each.data_id)
        for each in configs.events_before(last_id + 1, last_id - after_id)
        if each.id > after_id and each.gray is None and each.operation != "U"
    }
    return [ending for key in sorted(keys) if configs.grays(*key) for ending in _end_orphans(configs, key)]


def attribute(configs: Configs, ending: RemoveGray) -> Command:
    """Return an ending as a part of the change that has removed its configuration."""
    events = configs.history(*ending.key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
    removal = next((each for each in events if each.gray is None and each.operation == "D"), None)
    return ending if removal is None else PartOf(ending, f"event-{removal.id}")


def has_removal(configs: Configs, key: Key, after_id: int) -> bool:
    """Return whether a configuration was removed after the event ``after_id``."""
    events = configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
    return any(each.id > after_id and each.gray is None and each.operation == "D" for each in events)


def _find_newer(configs: Configs, key: Key, after_id: int) -> set[str]:
    """Return the releases that have changed since a removal after the event ``after_id``, such as in its batch."""
    names: set[str] = set()
    for event in configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
        if event.gray is None:
            return names if event.id > after_id else set()
        names.add(event.gray[0])
    return set()


def _end_orphans(configs: Configs, key: Key) -> list[RemoveGray]:
    """End the releases that nobody has published since the latest removal, in the name of its author."""
    releases = {each.name: each for each in configs.grays(*key)}
    for event in configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
        if event.gray is not None:
            releases.pop(event.gray[0], None)
        elif event.operation == "D":
            # A publication that repeats a release has no event, but sets its time.
            names = [name for name, each in releases.items() if each.config.last_modified_ms <= event.stamped_ms]
            return [
                RemoveGray(
                    *key, name=name, source_user=event.source_user, source_ip=event.source_ip, message=event.message
                )
                for name in names
            ]
    for name in releases:
        text = "the gray release %s is older than its new configuration and keeps its clients: config=%s/%s/%s"
        _logger.warning(text, name, *key)
    return []
