"""Rollouts of configurations in steps, which stop themselves."""

from typing import Final

from nacos_core.features.rollouts import commands
from nacos_core.features.rollouts.state import Rollouts
from nacos_core.server.feature import Feature, Host


async def _start(host: Host) -> None:
    rollouts = host.context.state[Rollouts]

    def drive_from_the_first_rollout_on() -> None:
        if rollouts.active:
            from nacos_core.features.rollouts.tasks import RolloutDriver

            RolloutDriver(host)  # it replaces ``on_change``

    rollouts.on_change = drive_from_the_first_rollout_on
    rollouts.on_change()


FEATURE: Final = Feature(
    state=[lambda state: Rollouts()],
    commands=commands.COMMANDS,
    rare_endpoints=[f"{__package__}.api"],
    start=_start,
)
