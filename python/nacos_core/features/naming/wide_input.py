"""Keeps names and metadata that older members refuse away from them. The core knows which input that is."""

from typing import TYPE_CHECKING

from nacos_core.common.names import Key
from nacos_core.domain.releases import WIDE_INPUT_VERSION
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


def takes_wide(versions: VersionState, founding_version: int) -> bool:
    """Return whether registrations may have such input. Ephemeral ones do not pass the checks of the log.

    Unlike the log, they do not wait for a member whose version is not recorded yet.
    """
    return versions.is_common(WIDE_INPUT_VERSION, founding_version, versions.recorded.values())


def change_metadata(state: "StateMachine", service: Key, change: bytes, index: int, now_ms: int) -> None:
    """Apply a change with the limit that held at its place in the log: a refusal must stay a refusal."""
    state.hub.naming.set_wide_overlays(state[VersionState].used >= WIDE_INPUT_VERSION)
    state.hub.naming.change_metadata(*service, change, now_ms, index=index)
