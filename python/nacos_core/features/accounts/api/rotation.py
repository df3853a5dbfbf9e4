"""Endpoints that change passwords and the key of tokens with an overlap, and show who uses them. Nacos has none."""

from collections.abc import Sequence
from typing import Final, cast, get_args

import msgspec
import trio

from nacos_core.common.client_names import name_client
from nacos_core.common.wording import Message, action
from nacos_core.consensus.membership.topics import json_topic_without_question
from nacos_core.domain.accounts import ADMINISTRATOR, OVERLAP_SECONDS, OVERLAP_SECONDS_MAX
from nacos_core.errors import InvalidParameter
from nacos_core.features.accounts.api.parameters import OPTIONAL_USER
from nacos_core.features.accounts.api.users import NewPassword, OneUser
from nacos_core.features.accounts.commands import (
    RetirePassword,
    RetireSigningKey,
    SetAdministratorPassword,
    SetPassword,
)
from nacos_core.features.accounts.login_report import LOGINS_TOPIC, SETTING_TOPIC, LoginQuestion, Scope, build_report
from nacos_core.features.accounts.overlaps import SIGNING_MARGIN_MS
from nacos_core.features.accounts.rules import AccountRefused
from nacos_core.features.accounts.service import AccountService
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.results.access import LoginReport, Overlap
from nacos_core.server.authorization import may_read_all
from nacos_core.server.call import Call
from nacos_core.server.context import Context
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, flag, text
from nacos_core.server.receipts import Draft

_PATH: Final = "/nacos/v3/auth"

EXPIRY_TOPIC: Final = json_topic_without_question("latest-expiry", int)


class RotatedPassword(NewPassword):
    seconds: int = integer(
        "overlapSeconds", "How long the old password holds.", default=OVERLAP_SECONDS, maximum=OVERLAP_SECONDS_MAX
    )


@endpoint(POST(f"{_PATH}/user/rotate"), access="administrator", response=Overlap)
async def rotate_password(call: Call, asked: RotatedPassword) -> Overlap:
    """Change the password of a user, and keep the old one and its logins for a time."""
    if not asked.seconds:
        raise InvalidParameter("overlapSeconds must be positive, got 0")
    until_ms = call.context.wall_clock() + asked.seconds * 1000
    command = await call.context.own(AccountService).build_rotate_password(asked.user, asked.password, until_ms)
    await call.context.writes.apply(command, call.request)
    return Overlap(asked.user, until_ms)


@endpoint(POST(f"{_PATH}/user/retire"), access="administrator", response=bool)
async def retire_password(call: Call, asked: OneUser) -> bool:
    """End the old password of a user and its logins. Return whether there was one."""
    _check_exists(call.context, asked.user)
    return bool(await call.context.writes.apply(RetirePassword(asked.user), call.request))


class RotatedKey(Parameters):
    is_now: bool = flag("now", "End the old key at once, and with it the logins of all users.")


@endpoint(POST(f"{_PATH}/signing-key/rotate"), access="administrator", response=Overlap)
async def rotate_signing_key(call: Call, asked: RotatedKey) -> Overlap:
    """Sign tokens with a new key. The old one holds until its tokens have expired."""
    context, until_ms = call.context, 0
    if not asked.is_now:
        answers = await context.cluster_query.ask_all(EXPIRY_TOPIC, None)
        until_ms = max(answers.by_address.values()) + SIGNING_MARGIN_MS
    command = context.own(AccountService).build_rotate_key(until_ms)
    await context.writes.apply(command, call.request)
    return Overlap("", until_ms or context.wall_clock())


@endpoint(POST(f"{_PATH}/signing-key/retire"), access="administrator", response=bool)
async def retire_signing_key(call: Call) -> bool:
    """End the old key of tokens and its logins. Return whether there was one."""
    old = call.context.state[Accounts].old_key
    # Its time may have passed a moment ago. Then nobody was named, and nobody may be cut off.
    due_ms = old.until_ms if old is not None and old.until_ms <= call.context.wall_clock() else 0
    return bool(await call.context.writes.apply(RetireSigningKey(due_ms), call.request))


class ListedLogins(Parameters):
    scope: str = text("scope", "old (default), old-password, old-key, password, key, or ended.")
    user: str = OPTIONAL_USER
    namespace: str = text("namespaceId", "Leave out the connections that only use other namespaces.", strip=True)


@endpoint(GET(f"{_PATH}/logins"), access="reader", response=LoginReport)
async def report_logins(call: Call, asked: ListedLogins) -> LoginReport:
    """Return the clients of all members that use a password or the key of tokens, or whose login has ended."""
    context, accounts, warnings = call.context, call.context.state[Accounts], []
    if asked.scope not in ("", *get_args(Scope)):
        raise InvalidParameter(f"scope must be one of {', '.join(get_args(Scope))}")
    question = LoginQuestion(cast("Scope", asked.scope or "old"), asked.user, asked.namespace)
    if asked.user:
        _check_exists(context, asked.user)
    overlaps = question.select(accounts.list_overlaps(context.wall_clock()))
    if accounts.administrator is None or (question.scope.startswith("old") and not overlaps):
        return LoginReport()
    if any(each.user == ADMINISTRATOR for each in overlaps) and question.scope == "old-password":
        settings = await context.cluster_query.ask_all(SETTING_TOPIC, accounts.fingerprint(ADMINISTRATOR))
        if behind := sorted(address for address, differs in settings.by_address.items() if differs):
            warnings.append(f"NACOS_CORE_ADMIN_PASSWORD is not the new password on {', '.join(behind)}")
    answers = await context.cluster_query.ask_all(LOGINS_TOPIC, question)
    parts = {address: it for address, it in answers.by_address.items() if it.is_refusing or question.scope != "ended"}
    return msgspec.structs.replace(build_report(overlaps, parts, answers.missing), warnings=warnings)


async def warn_of_cut_off(context: Context, draft: Draft) -> Sequence[Message]:
    """Return the warnings of a new password. They follow the change, so that no silent member delays it."""
    user = next((it.user for it in draft.commands if isinstance(it, SetPassword | SetAdministratorPassword)), "")
    if not user or not may_read_all(context, draft.request):
        return []
    warnings: list[str] = []
    with trio.move_on_after(draft.wait_seconds):
        answers = await context.cluster_query.ask_all(LOGINS_TOPIC, LoginQuestion("ended", user))
        found = build_report([], answers.by_address, answers.missing)
        for it in found.clients:
            if it.is_active:
                warnings.append(f"cut off {name_client(it.application, it.addresses, it.user)}: {it.text}")
        return [*warnings, *(f"further clients may be cut off: {each}" for each in found.unknown)]
    return [*warnings, t"clients may be cut off: {action('status')} names them"]


def tell_latest_expiry(context: Context, _: None) -> int:
    """Return when all tokens have expired that this member knows, or would issue now."""
    known_ms = context.authenticator.latest_expiry_ms if isinstance(context.authenticator, Authenticator) else 0
    return max(known_ms, context.wall_clock() + context.settings.session_seconds * 1000)


def _check_exists(context: Context, user: str) -> None:
    if context.state[Accounts].password_hash(user) is None:
        raise AccountRefused(f"user {user} not exist!")
