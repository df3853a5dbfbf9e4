"""The part of one member in a report on logins."""

from collections.abc import Iterator
from functools import cache
from typing import Final

from nacos_core.features.accounts.login_report import SENT_COUNT_MAX, LoginQuestion, MemberLogins
from nacos_core.features.accounts.overlaps import Login, Verdict, read_label
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.results.access import ClientLogin
from nacos_core.server.context import Context

_SLICE_CLIENTS_COUNT: Final = 100


async def list_own_logins(context: Context, question: LoginQuestion) -> MemberLogins:
    """Answer ``LOGINS_TOPIC``, from the open connections and the latest requests."""
    authenticator, now_ms = context.authenticator, context.wall_clock()
    if not isinstance(authenticator, Authenticator):
        return MemberLogins()
    found: dict[tuple[str, str, str, Verdict], ClientLogin] = {}

    @cache
    def judge(login: Login) -> Verdict:
        return authenticator.accounts.judge(login, now_ms)

    def add(application: str, address: str, login: Login, verdict: Verdict, last_ms: int, is_active: bool) -> None:
        is_removed = login.fingerprint and authenticator.accounts.password_hash(login.user) is None
        if not is_removed and last_ms >= question.since_ms and question.wants(login, verdict):
            new = ClientLogin(application, login.user, is_active, verdict.has_old_password, verdict.has_old_key)
            new.cause, new.expired, new.addresses = verdict.cause or "", login.expired_ms, [address]
            row = found.setdefault((application, address, login.user, verdict), new)
            row.is_active, row.last_seen = row.is_active or is_active, max(row.last_seen, last_ms)

    def scan() -> Iterator[None]:
        place: int | None = 0
        while place is not None:
            place, rows = context.hub.access.list_logins(question.namespace, place, _SLICE_CLIENTS_COUNT)
            for (application, address, accepted, refused), has_user in rows:
                login = read_label(refused or accepted)
                has_expired = not (has_user or login.key_id or login.fingerprint)
                add(application, address, login, Verdict("access-token") if has_expired else judge(login), now_ms, True)
            yield
        for application, address, login, use in authenticator.uses:
            is_active = use.active_until_ms > now_ms
            if is_active or use.was_refused or question.scope.startswith("old"):
                add(application, address, login, judge(login), use.last_ms, is_active)
            yield

    await context.background.for_each(scan(), lambda _: None)
    clients = sorted(found.values(), key=lambda it: (it.is_active, it.last_seen), reverse=True)
    has_more = authenticator.uses.lost_until_ms > now_ms or any(each.is_active for each in clients[SENT_COUNT_MAX:])
    is_refusing = context.settings.auth is True or authenticator.accounts.has_enforcement()
    return MemberLogins(clients[:SENT_COUNT_MAX], not has_more, is_refusing)
