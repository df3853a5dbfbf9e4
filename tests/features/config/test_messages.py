"""Messages of changes in the replicated state, and in a cluster with an older member."""

from typing import TYPE_CHECKING

import msgspec
import pytest

from nacos_core.features.config.commands import DescribeConfig, PublishConfig, RemoveConfig, RollbackConfig
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, RemoveGray
from nacos_core.node.features import make_state_machine
from nacos_core.replication.commands import Command, encode
from nacos_core.replication.state_machine import StateMachine
from replication.test_state_machine import KEY, a_hub, as_run

if TYPE_CHECKING:
    from nacos_core._core import Hub

PUBLISH = PublishConfig(*KEY, b"1", "text")
GRAY = PublishGray(*KEY, "g", 0, "percent", "5", b"2", "")
STORY = (
    *(PUBLISH, GRAY, PromoteGray(*KEY, "g"), GRAY, RemoveGray(*KEY, "g")),
    *(DescribeConfig(*KEY, "d", None), RollbackConfig(*KEY, 3), RemoveConfig(*KEY)),
)


def because(command: Command, message: str) -> Command:
    return msgspec.structs.replace(command, message=message)


def applied(*commands: Command) -> StateMachine:
    machine = make_state_machine(a_hub(), lambda: 1000)
    machine.apply(as_run([encode(each) for each in commands]))
    assert machine.failures_count == 0
    return machine


def messages(hub: Hub) -> list[str]:
    return [event.message for event in reversed(hub.configs.history(*KEY, 0, 100)[1])]


def test_each_change_keeps_its_message_through_a_snapshot() -> None:
    machine, restored = applied(*(because(each, str(at)) for at, each in enumerate(STORY))), applied(GRAY)
    restored.restore(machine.freeze().encode())
    assert messages(machine.hub) == messages(restored.hub) == list("012234567"), "a promotion has two events"
    assert machine.freeze().digests() == restored.freeze().digests() != applied(*STORY).freeze().digests()


def test_message_without_a_change_alters_no_other_event() -> None:
    refused = PublishConfig(*KEY, b"2", "text", cas_md5="other", message="refused")
    machine = applied(because(PUBLISH, "first"), because(PUBLISH, "same"), refused, PublishConfig(*KEY, b"3", "text"))
    assert messages(machine.hub) == ["first", ""]


def test_core_applies_only_publications_without_a_message() -> None:
    """The first is in the format of 0.1.0, which lacks the last field."""
    older = msgspec.msgpack.encode(msgspec.msgpack.decode(encode(PUBLISH))[:-1])
    run = as_run([older, encode(PUBLISH), encode(because(PUBLISH, "why"))])
    assert len(a_hub().configs.publish_run(run, 0)[0]) == 2


@pytest.mark.parametrize("command", STORY)
def test_message_is_described(command: Command) -> None:
    explained = because(command, "why")
    assert explained.describe()[1] in ("why", "release g: why")  # type: ignore[index]
