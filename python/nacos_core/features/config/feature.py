"""Configurations, with history, gray releases, schemas and quotas."""

from collections.abc import Iterator
from functools import partial
from typing import Final

from nacos_core.common.strictness import Strictness
from nacos_core.domain.config.reports import ABILITY, FILES_ABILITY
from nacos_core.features.config import commands, gray_commands, quota_commands
from nacos_core.features.config.api import (
    applies,
    archives,
    changes,
    clones,
    console_gray,
    console_history,
    console_quotas,
    console_search,
    contents,
    delivery,
    drift,
    gray,
    grpc,
    history,
    import_preview,
    listeners,
    queries,
    quotas,
    reports,
    schemas,
    search,
)
from nacos_core.features.config.api import keys as promotion
from nacos_core.features.config.api.plain import take_plain_publications
from nacos_core.features.config.change_sets import ApplyChanges, ApplyWithValues, UndoChange
from nacos_core.features.config.folders import ApplyFolder, ConfirmFolder, FolderMarks
from nacos_core.features.config.history import Setbacks
from nacos_core.features.config.questioned import is_questioned
from nacos_core.features.config.quotas import Quotas
from nacos_core.features.config.reports import ClientReports
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.config.tasks.comparer import Comparer
from nacos_core.features.config.tasks.file_reports import FileService
from nacos_core.features.config.tasks.listening_origins import OriginKeeper
from nacos_core.features.config.tasks.masks import MaskGuard, may_have_masks
from nacos_core.features.config.tasks.objections import Objector
from nacos_core.features.config.tasks.orphans import OrphanRemover
from nacos_core.features.config.tasks.protections import check_protections
from nacos_core.features.config.tasks.quotas import QuotaSettings
from nacos_core.features.config.tasks.reports import ReportService
from nacos_core.features.config.tasks.validation import ContentValidator
from nacos_core.features.config.tasks.verdicts import Verdicts
from nacos_core.features.config.tasks.violations import Violations
from nacos_core.features.config.templates.api import values
from nacos_core.features.config.templates.tasks.places import PlaceGuard
from nacos_core.features.config.templates.tasks.references import ReferenceGuard, may_be_template
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.values.state import Values
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.masking import Masks
from nacos_core.server.metrics import Family, single
from nacos_core.server.steps import Step, always, is_not_plain, one_by_one


def _open(host: Host) -> None:
    context = host.context

    host.keep(ConfigCommands(host.hub.configs.get))
    host.keep(ReportService(host))
    host.keep(FileService(host))
    host.keep_running("schemas", host.keep(Verdicts(host.open_process)).run)
    context.standing.sources.append(host.keep(Violations(context)).list_troubles)
    host.keep(Comparer())
    host.keep(Masks(context.state[Values].secret_texts))
    host.keep(OriginKeeper(host))


def _steps(host: Host) -> Iterator[Step]:
    # The core puts no publication into a batch that has a template, an encrypted version, a schema, a gray release or
    # named attributes.
    context = host.context
    yield Step("objections", is_questioned, Objector(context).check)
    if context.authenticator is not None:
        yield Step("secrets", may_be_template, ReferenceGuard(context).check)
    yield Step("secrets", may_have_masks, MaskGuard(context).check)
    yield Step("secrets", may_be_template, PlaceGuard(context).check)
    yield Step("validation", is_not_plain, one_by_one(partial(check_protections, context.state)))
    is_off = host.settings.config_validation is Strictness.OFF
    yield Step("validation", is_not_plain if is_off else always, ContentValidator(context).check)
    yield Step("orphans", is_not_plain, one_by_one(OrphanRemover(context).watch))


async def _start(host: Host) -> None:
    take_plain_publications(host)
    host.keep_running("violations", host.context.own(Violations).run)
    settings, replica = host.settings, host.raft.replica
    defaults = QuotaSettings(settings, host.context.state[Quotas], host.proposer, replica)
    await defaults.start(host.tasks("quotas", restarts=True))


def _measure(context: Context) -> Iterator[Family]:
    counts = context.own(ClientReports).received_counts
    samples = [({"outcome": str(outcome)}, float(count)) for outcome, count in counts.items()]
    text = "Reports of clients to this member on versions, without repetitions. Labels: outcome."
    yield Family("config_reports_total", "counter", text, samples)
    rejections_count = sum(map(len, context.own(ReportService).find_rejected().values()))
    yield single("config_rejections", "gauge", "Rejections of versions that clients still get.", rejections_count)
    text = "Publications that took the fast path. Validation of contents and traces turn that path off."
    yield single("batched_publications_total", "counter", text, context.writes.batched_count)


FEATURE: Final = Feature(
    state=[
        lambda state: Quotas(state.hub),
        lambda state: FolderMarks(),
        lambda state: Setbacks(state.hub),
    ],
    commands=(
        *commands.COMMANDS,
        *gray_commands.COMMANDS,
        *quota_commands.COMMANDS,
        Transaction,
        ApplyChanges,
        ApplyWithValues,
        UndoChange,
        ApplyFolder,
        ConfirmFolder,
    ),
    endpoints=[
        queries,
        search,
        changes,
        clones,
        archives,
        gray,
        listeners,
        grpc,
        reports,
        history,
        quotas,
        schemas,
        promotion,
        applies,
        drift,
        values,
        console_search,
        console_quotas,
        console_history,
        delivery,
        contents,
        console_gray,
        import_preview,
    ],
    abilities={ABILITY: True, FILES_ABILITY: True},
    open=_open,
    steps=_steps,
    start=_start,
    metrics=_measure,
)
