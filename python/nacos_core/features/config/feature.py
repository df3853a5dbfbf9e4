"""Configurations, with history, gray releases, schemas and quotas."""

from functools import partial
from typing import Final

from nacos_core.features.config import commands
from nacos_core.features.config.api import (
    archives,
    changes,
    clones,
    console_gray,
    console_history,
    console_quotas,
    console_search,
    contents,
    delivery,
    gray,
    grpc,
    history,
    import_preview,
    listeners,
    queries,
    quotas,
    schemas,
    search,
)
from nacos_core.features.config.change_sets import Applies, ApplyChanges
from nacos_core.features.config.history import Retention, Setbacks, free_history
from nacos_core.features.config.quotas import Quotas
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.config.tasks.history import run_retention
from nacos_core.features.config.tasks.orphans import OrphanRemover
from nacos_core.features.config.tasks.quotas import QuotaSettings
from nacos_core.features.config.tasks.schemas import ContentValidator
from nacos_core.server.feature import Feature, Host


def _open(host: Host) -> None:
    context, strictness = host.context, host.settings.config_validation
    host.keep(ConfigCommands(host.hub.configs.get))
    context.propose = OrphanRemover(context, context.propose).propose
    host.proposer.propose = OrphanRemover(context, host.proposer.propose).propose
    validator = host.keep(
        ContentValidator(strictness, context.state, context.propose, host.process_events, host.open_process)
    )
    context.propose, context.validate = validator.propose, validator.check_all
    host.keep_running("schemas", validator.run)


async def _start(host: Host) -> None:
    settings, replica = host.settings, host.raft.replica
    trim = partial(
        run_retention,
        hub=host.hub,
        writes=host.proposer,
        retention=Retention(settings.config_history_days, settings.config_history_count),
        is_leader=lambda: replica.is_leader,
        wall_clock=host.context.log_clock.deletion_ms,
        setbacks=host.context.state[Setbacks],
    )
    host.keep_running("history", trim)
    defaults = QuotaSettings(settings, host.context.state[Quotas], host.proposer, replica)
    await defaults.start(host.tasks("quotas", restarts=True))


FEATURE: Final = Feature(
    state=[lambda state: Quotas(state.hub), lambda state: Applies(), lambda state: Setbacks(state.hub)],
    commands=(*commands.COMMANDS, ApplyChanges),
    endpoints=[
        console_search,
        console_quotas,
        console_history,
        delivery,
        contents,
        console_gray,
        import_preview,
        queries,
        search,
        changes,
        clones,
        archives,
        gray,
        history,
        listeners,
        quotas,
        schemas,
        grpc,
    ],
    rare_endpoints=[f"{__package__}.api.applies"],
    open=_open,
    start=_start,
    free_surplus=lambda context, missing_bytes: free_history(context.hub.configs, missing_bytes),
)
