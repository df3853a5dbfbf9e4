"""Endpoints of the report of refusals, of enforced namespaces, and of hardening. Nacos has none."""

from collections.abc import Iterable
from typing import Final

import msgspec
import trio

from nacos_core.common.names import namespace_of
from nacos_core.consensus.membership.answers import Answers
from nacos_core.consensus.membership.topics import json_topic, json_topic_without_question
from nacos_core.domain.accounts import ADMINISTRATOR
from nacos_core.domain.config.rules import check_key
from nacos_core.errors import InvalidParameter
from nacos_core.features.access import hardening
from nacos_core.features.access.commands import EnforceNamespace, ReleaseNamespace
from nacos_core.features.access.proposals import propose_roles
from nacos_core.features.access.sightings import MemberPart, Merge, Sighting
from nacos_core.features.access.state import Enforcement
from nacos_core.features.access.tasks import ReportQuestion, checks_applications
from nacos_core.features.accounts.login_report import (
    LOGINS_TOPIC,
    SETTING_TOPIC,
    LoginQuestion,
    MemberLogins,
    Scope,
    build_report,
)
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.cluster.members.secret_status import collect_secrets, judge_overlap
from nacos_core.results.access import AccessReport, HardeningStep, LoginReport, ProposedRole
from nacos_core.server.call import Call, Deferred
from nacos_core.server.context import Context
from nacos_core.server.endpoint import DELETE, GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Parameters, text

_PATH: Final = "/nacos/v3/auth/access"


class _Options(msgspec.Struct):
    checks_applications: bool
    taken_steps: list[str]


REPORT_TOPIC: Final = json_topic("access-report", ReportQuestion, MemberPart)
OPTIONS_TOPIC: Final = json_topic_without_question("access-options", _Options)


class ReportScope(Parameters):
    namespace: str = text("namespaceId", "Only the clients that enforcing this namespace would cut off.", strip=True)
    since_ms: int = integer("since", "Only those seen since then, in milliseconds since 1970.", default=0)
    role: str = text("role", "Also list the addresses at which programs use this role.")


@endpoint(GET(f"{_PATH}/report"), access="reader", response=AccessReport)
async def report_refusals(call: Call, asked: ReportScope) -> AccessReport:
    """Return who is refused or would be, from all members, with the roles that would admit them."""
    context = call.context
    since_ms = min(asked.since_ms, context.wall_clock())  # standing subscriptions always count
    overlaps, logins = context.state[Accounts].list_overlaps(context.wall_clock()), dict[Scope, Answers[MemberLogins]]()

    async def ask_logins(scope: Scope) -> None:
        logins[scope] = await context.cluster_query.ask_all(
            LOGINS_TOPIC, LoginQuestion(scope, "", asked.namespace, since_ms)
        )

    async with trio.open_nursery() as nursery:  # each question waits for silent members
        nursery.start_soon(ask_logins, "ended")
        if overlaps:
            nursery.start_soon(ask_logins, "old")
        answers = await context.cluster_query.ask_all(REPORT_TOPIC, ReportQuestion(asked.namespace, since_ms))
    # Members before 0.7.0 list ended logins among their other refusals.
    parts, missing = answers.by_address, sorted({*answers.missing, *logins["ended"].silent})
    ended = logins["ended"].by_address.values()
    merge, roles = Merge(context.hub.access, parts.values()), list[ProposedRole]()
    over_dns = Merge(context.hub.access, ())

    def add(seen: Sighting) -> None:
        is_cut_off = asked.namespace or seen.key[0] in context.state[Enforcement].namespaces
        (over_dns if seen.kind == "dns" and not is_cut_off else merge).add(seen)

    await context.background.for_each((each for part in parts.values() for each in part.sightings), add)
    merge.add_ended((it for part in ended for it in part.clients), was_refused=any(it.is_refusing for it in ended))
    await context.background.for_each(propose_roles(merge.grantable, context.state[Accounts]), roles.append)
    unchecked = sorted(address for address, part in parts.items() if part.complete_since_ms is None)
    omitted_count = sum(part.omitted_count for part in parts.values()) + sum(not it.is_complete for it in ended)
    complete_ms = (
        None if missing or unchecked or omitted_count else max(part.complete_since_ms or 0 for part in parts.values())
    )
    return AccessReport(
        merge.list_rows(),
        roles,
        sorted(context.state[Enforcement].namespaces),
        complete_ms,
        missing,
        unchecked,
        omitted_count,
        over_dns.list_rows(),
        await _find_addresses(context, asked.role, parts.values()) if asked.role else [],
        build_report(overlaps, logins["old"].by_address, logins["old"].missing) if overlaps else LoginReport(),
    )


async def _find_addresses(context: Context, role: str, parts: Iterable[MemberPart]) -> list[str]:
    addresses: set[str] = set()

    def add(client: tuple[str, str, str]) -> None:
        _, address, user = client
        if context.state[Accounts].has_any_role(user, (role,)):
            addresses.add(address)

    for part in parts:
        await context.background.for_each((client for client, _ in part.first_uses), add)
        await context.background.for_each((each.client for each in part.met_needs), add)
    return sorted(addresses)


class EnforcedNamespace(Parameters):
    namespace: str = text("namespaceId", "Id of the namespace, such as `public`.", strip=True, required=ALWAYS)


@endpoint(POST(f"{_PATH}/enforcement"), access="administrator", response=bool)
async def enforce_namespace(call: Call, asked: EnforcedNamespace) -> Deferred:
    """Demand the login and the permissions of applications in one namespace."""
    check_key(asked.namespace, "", "")
    parts = (await call.context.cluster_query.ask_all(OPTIONS_TOPIC, None)).by_address
    if unchecked := sorted(address for address, part in parts.items() if not part.checks_applications):
        raise InvalidParameter(f"not all members check applications: start {', '.join(unchecked)} with --auth observe")
    return call.propose(EnforceNamespace(namespace_of(asked.namespace)))


@endpoint(DELETE(f"{_PATH}/enforcement"), access="administrator", response=bool)
def release_namespace(call: Call, asked: EnforcedNamespace) -> Deferred:
    """Open an enforced namespace again, on the members without `--auth on`."""
    check_key(asked.namespace, "", "")
    return call.propose(ReleaseNamespace(namespace_of(asked.namespace)))


@endpoint(GET(f"{_PATH}/hardening"), access="reader", response=list[HardeningStep])
async def check_hardening(call: Call) -> list[HardeningStep]:
    """Return the steps to harden a site, and whether all members have taken them."""
    options = await call.context.cluster_query.ask_all(OPTIONS_TOPIC, None)
    taken = {address: part.taken_steps for address, part in options.by_address.items()}
    steps = hardening.list_steps(taken, options.missing, call.context.state[Accounts])
    steps.append(await _check_changes(call.context, options.missing))
    if len(options.addresses) > 1 or call.context.settings.old_cluster_secret is not None:
        steps.append(judge_overlap(await collect_secrets(call.context.cluster_query)))
    return steps


async def _check_changes(context: Context, missing: list[str]) -> HardeningStep:
    accounts, behind = context.state[Accounts], []
    if not missing:
        settings = await context.cluster_query.ask_all(SETTING_TOPIC, accounts.fingerprint(ADMINISTRATOR))
        behind = sorted(address for address, differs in settings.by_address.items() if differs)
    return hardening.check_changes(accounts.list_overlaps(context.wall_clock()), behind, missing)


def describe_options(context: Context, _: None) -> _Options:
    """Return the options of this member, for a request to any member."""
    taken = hardening.list_taken(context.settings)
    return _Options(checks_applications(context), taken)
