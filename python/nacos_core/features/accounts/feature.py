"""Users, roles, permissions, access tokens, and all ways to sign in."""

from functools import partial
from typing import Final

import trio

from nacos_core import limits
from nacos_core.features.accounts import commands
from nacos_core.features.accounts.api import access_tokens, console, login, oidc, roles, users
from nacos_core.features.accounts.attempts import CheckedPasswords
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.administrator import AdministratorPassword
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.features.accounts.tasks.hash_renewal import HashRenewal
from nacos_core.features.accounts.tasks.logins import Logins
from nacos_core.features.accounts.tasks.token_expiry import run_token_expiry
from nacos_core.server.feature import Feature, Host
from nacos_core.system.services import SerialRunner


def _open(host: Host) -> None:
    accounts = host.context.state[Accounts]
    host.keep(AccountService(accounts, host.random_bytes, SerialRunner(host.run_in_thread)))
    host.keep(
        AdministratorPassword(
            host.settings.admin_password,
            accounts=accounts,
            proposer=host.proposer,
            replica=host.raft.replica,
            random_bytes=host.random_bytes,
        )
    )
    if host.settings.auth:
        host.context.authenticator = host.keep(_make_authenticator(host, accounts))


def _make_authenticator(host: Host, accounts: Accounts) -> Authenticator:
    settings, nursery, wall_clock = host.settings, host.tasks("logins"), host.context.wall_clock
    renew = HashRenewal(host.proposer, host.random_bytes).renew
    logins = Logins(nursery=nursery, accounts=accounts, process_events=host.process_events, renew=renew)
    nursery.start_soon(partial(run_token_expiry, accounts=accounts, wall_clock=wall_clock))
    provider = directory = None
    if settings.oidc_issuer:
        from nacos_core.features.accounts.tasks.oidc import Provider

        provider = Provider(settings)
    if settings.ldap_url:
        from nacos_core.features.accounts.tasks.ldap import Directory

        directory = Directory(
            settings, nursery=nursery, random_bytes=host.random_bytes, process_events=host.process_events
        )
    return Authenticator(
        hub=host.hub,
        tokens=logins.tokens,
        checked_passwords=CheckedPasswords(host.random_bytes(limits.KEY_BYTES_MIN)),
        check_password=logins.check,
        accounts=accounts,
        wall_clock=wall_clock,
        now=trio.current_time,
        random_bytes=host.random_bytes,
        provider=provider,
        directory=directory,
    )


async def _start(host: Host) -> None:
    if host.settings.auth:
        await host.context.own(AdministratorPassword).start(host.tasks("administrator", restarts=True))


FEATURE: Final = Feature(
    state=[lambda state: Accounts(state.hub)],
    commands=commands.COMMANDS,
    endpoints=[console, login, users, roles, access_tokens, oidc],
    open=_open,
    start=_start,
)
