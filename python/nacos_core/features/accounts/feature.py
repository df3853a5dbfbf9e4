"""Users, roles, permissions, access tokens, and all ways to sign in."""

from collections.abc import Iterator
from functools import cache, partial
from typing import Final

from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.features.accounts import commands, exposure
from nacos_core.features.accounts.api import (
    access_tokens,
    console,
    details,
    login,
    lost_instances,
    oidc,
    revocations,
    roles,
    rotation,
    users,
)
from nacos_core.features.accounts.login_report import FORMER_TOPIC, LOGINS_TOPIC, SETTING_TOPIC
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.sessions import EndedSessions
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.administrator import AdministratorPassword
from nacos_core.features.accounts.tasks.authentication import make_authenticator
from nacos_core.features.accounts.tasks.client_logins import list_own_logins
from nacos_core.features.accounts.tasks.last_use import keep_last_uses
from nacos_core.features.accounts.tasks.overlap_ends import end_overlaps
from nacos_core.features.accounts.tasks.protection import AUTHENTICATION_TOPIC, Protection
from nacos_core.server.context import Context, Guard
from nacos_core.server.feature import Basis, Feature, Host
from nacos_core.server.metrics import Family
from nacos_core.system.services import SerialRunner


def _make_authenticator(basis: Basis) -> Guard | None:
    passwords = basis.keep(login.Passwords(cache(partial(make_authenticator, basis, basis.state[Accounts]))))
    return passwords.open() if basis.settings.auth else None


def _open(host: Host) -> None:
    accounts = host.context.state[Accounts]
    host.context.standing.sources.append(lambda: accounts.tokens.find_troubles(host.wall_clock()))
    runner = SerialRunner(host.run_in_thread)
    host.keep(AccountService(accounts, host.random_bytes, runner, host.settings.password_min_length))
    host.context.cluster_query.answer(details.TOPIC, partial(details.list_own_uses, host.context))
    host.context.cluster_query.answer(LOGINS_TOPIC, partial(list_own_logins, host.context))
    host.context.cluster_query.answer(rotation.EXPIRY_TOPIC, partial(rotation.tell_latest_expiry, host.context))
    password = host.keep(
        AdministratorPassword(
            host.settings.admin_password,
            accounts=accounts,
            proposer=host.proposer,
            raft=host.raft,
            ask_members=partial(host.context.cluster_query.ask_all, FORMER_TOPIC),
            note_change=partial(_note_new_setting, host.context),
            random_bytes=host.random_bytes,
            run_in_thread=host.run_in_thread,
        )
    )
    host.context.cluster_query.answer(SETTING_TOPIC, password.differs)
    host.context.cluster_query.answer(FORMER_TOPIC, password.has_former)
    host.context.cluster_query.answer(revocations.APPLIED_TOPIC, partial(revocations.tell_applied, host))
    host.context.cluster_query.answer(lost_instances.ENDANGERED_TOPIC, lost_instances.Losses(host.context).find)
    host.context.cluster_query.answer(AUTHENTICATION_TOPIC, lambda _: bool(host.settings.auth))
    host.context.standing.sources.append(host.keep(Protection(host)).list_troubles)
    if host.settings.auth:
        host.context.writes.receipts.warners += (
            partial(rotation.warn_of_cut_off, host.context),
            partial(revocations.warn_of_unreached, host),
            partial(lost_instances.warn_of_lost_instances, host.context),  # the members have applied the command by now
        )


def _note_new_setting(context: Context) -> None:
    if context.auditor is not None:
        context.auditor.note(None, "administrator.set", f"user {ADMINISTRATOR}", "from NACOS_CORE_ADMIN_PASSWORD")


async def _start(host: Host) -> None:
    await host.context.own(Protection).check()
    if host.settings.auth:
        await host.context.own(AdministratorPassword).start(host.tasks("administrator", restarts=True))
        host.keep_running("last use", partial(keep_last_uses, host))
        host.keep_running("overlaps", partial(end_overlaps, host))
    await host.context.own(Protection).start()


def _metrics(context: Context) -> Iterator[Family]:
    days = context.state[Accounts].tokens.count_days_left(context.wall_clock())
    text = "Days until the end of each access token that this member has seen in use since its start. Labels: token."
    yield Family("token_days_left", "gauge", text, [({"token": name}, left) for name, left in days.items()])


FEATURE: Final = Feature(
    state=[lambda state: Accounts(state.hub), lambda state: EndedSessions(state.hub)],
    commands=(*commands.COMMANDS, *exposure.COMMANDS),
    endpoints=[login, console, users, roles, access_tokens, details, rotation, oidc],
    authenticator=_make_authenticator,
    open=_open,
    start=_start,
    metrics=_metrics,
)
