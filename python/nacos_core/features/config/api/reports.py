"""Requests with which clients report whether they have applied or rejected a version (docs/reference/delivery.md)."""

import re
from typing import Final, Literal, NamedTuple

import msgspec
import trio

from nacos_core.common.names import Key, namespace_of
from nacos_core.common.printable import to_line
from nacos_core.domain.config.reports import BATCH_COUNT_MAX, REASON_CHARACTERS_MAX
from nacos_core.domain.config.rules import check_key
from nacos_core.domain.naming.file_states import FileState
from nacos_core.errors import InvalidParameter
from nacos_core.features.config.api.queries import CLIENT_KEY
from nacos_core.features.config.api.reasons import ReasonFilter
from nacos_core.features.config.reports import ClientReport, Outcome
from nacos_core.features.config.tasks.file_reports import FileService
from nacos_core.features.config.tasks.reports import ReportService
from nacos_core.features.naming.file_reports import FileReport
from nacos_core.server.authorization import ANY, check, may, passes
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, text

_NAME_CHARACTERS_MAX: Final = 64
_PATH_CHARACTERS_MAX: Final = 400
_ABSENT: Final = "none"
"""Stands for the MD5 of a configuration that does not exist. An empty text is more often an unset variable."""


class ReportVersion(Parameters):
    key: Key = CLIENT_KEY
    md5: str = text("md5", "MD5 of the content as the client got it; `none` if it does not exist.", required=ALWAYS)
    outcome: str = text("outcome", "`applied` or `rejected`.", required=ALWAYS)
    reason: str = text("reason", "Why it was rejected, without any value. It is cut after 200 characters.")
    warning: str = text("warning", "What is doubtful in an applied version, without any value. It is cut likewise.")
    ip: str = text("ip", "Address with which the client listens (default: that of this request).")
    application: str = text("appName", "Name of the application.")
    name: str = text("clientName", "Tells processes at one address apart, such as a port or a process id.")


@endpoint(POST("/nacos/v3/client/cs/config/report"), access="permission", response=bool)
def report_version(call: Call, asked: ReportVersion) -> bool:
    """Report that an application has applied or rejected a version. This needs the permission to read it.

    The member keeps the report for 10 minutes, so repeat it every minute.
    """
    ip, application = _shorten(asked.ip or call.request.client_ip), _shorten(asked.application)
    outcome, md5 = _read_outcome(asked.outcome), _read_md5(asked.md5)
    reason = asked.reason if outcome == "rejected" else asked.warning
    reason = ReasonFilter(call.context, call.request, asked.key[0]).hide(asked.key, md5, reason)
    report = ClientReport(
        f"{ip} {application} {_shorten(asked.name)}",
        ip,
        md5,
        outcome,
        call.context.log_clock(),
        _shorten(reason, REASON_CHARACTERS_MAX),
        application,
    )
    call.context.own(ReportService).add(asked.key, report)
    return True


class ReportedVersion(msgspec.Struct, rename="camel", gc=False):
    data_id: str = ""
    group: str = ""
    md5: str = ""
    outcome: str = ""
    reason: str = ""
    warning: str = ""


class ReportedVersions(GrpcParameters):
    tenant: str | None = None
    app_name: str = ""
    client_name: str = ""
    reports: tuple[ReportedVersion, ...] = ()
    file: FileState | None = None
    is_last: bool = False


@grpc_endpoint("ConfigReportRequest", "ConfigReportResponse", access="permission")
def report_versions(call: GrpcCall, asked: ReportedVersions) -> None:
    """Report which versions the client has applied or rejected. Configurations that it may not read are skipped.

    The response has the name that the client sends over its next connections.
    """
    context, request = call.context, call.request
    if len(asked.reports) > BATCH_COUNT_MAX:
        raise InvalidParameter(f"the request has {len(asked.reports)} reports; the limit is {BATCH_COUNT_MAX}")
    client, ip, now_ms = request.connection_id, _shorten(request.client_ip), context.log_clock()
    application, name = _shorten(asked.app_name), _shorten(asked.client_name or client)
    checked = []
    for each in asked.reports:
        key, outcome = (namespace_of(asked.tenant), each.group, each.data_id), _read_outcome(each.outcome)
        check_key(*key)
        md5, reason = _read_md5(each.md5 or _ABSENT), each.reason if outcome == "rejected" else each.warning
        report = ClientReport(client, ip, md5, outcome, now_ms, reason, application, True, name, asked.is_last)
        checked.append((key, report))
    permitted = [(key, report) for key, report in checked if passes(context, request, "r", "config", key)]
    if asked.file:
        _report_file(call, asked.file, namespace_of(asked.tenant), application)
    elif not permitted:
        check(context, request, "r", "config", checked[0][0] if checked else (namespace_of(asked.tenant), ANY, ANY))
    reasons = ReasonFilter(context, request, namespace_of(asked.tenant))
    for key, report in permitted:
        reason = _shorten(reasons.hide(key, report.md5, report.reason), REASON_CHARACTERS_MAX)
        context.own(ReportService).add(key, msgspec.structs.replace(report, reason=reason))
    call.answer(clientName=name)


class _Input(NamedTuple):
    """A configuration or a service that a file is made from, with the addresses that the program may have."""

    kind: Literal["config", "naming"]
    key: Key
    addresses: list[str]


def _report_file(call: GrpcCall, file: FileState, namespace: str, application: str) -> None:
    """Store the report on a file, if its client may read one of the inputs."""
    context, request = call.context, call.request
    inputs = [_Input(each.kind, (namespace, each.group, each.name), addresses) for each, addresses in file.inputs]
    permitted = [each for each in inputs if passes(context, request, "r", each.kind, each.key)]
    if not permitted:
        named = inputs[0] if inputs else _Input("naming", (namespace, ANY, ANY), [])
        check(context, request, "r", named.kind, named.key)
    is_shown_as_rejection = file.problem == "rejected" and any(each.kind == "config" for each in inputs)
    report = FileReport(
        ip=_shorten(request.client_ip),
        name=_shorten(file.name, _PATH_CHARACTERS_MAX),
        application=application,
        client=request.connection_id,
        namespace=_shorten(namespace, _PATH_CHARACTERS_MAX),
        addresses={each.key: f" {' '.join(each.addresses)} " for each in permitted if each.kind == "naming"},
        is_known=file.is_known,
        # No client may delay the drains of services that it cannot read.
        has_all_inputs=file.has_all_inputs or not may(context, request, "r", "naming", (namespace, ANY, ANY)),
        problem="" if is_shown_as_rejection else file.problem,
        seen_at=trio.current_time(),
    )
    context.own(FileService).add(report)


def _read_md5(text: str) -> str:
    if text == _ABSENT:
        return ""
    if not re.fullmatch(r"[0-9a-fA-F]{32}", text):
        raise InvalidParameter(f"md5 must be 32 hexadecimal digits, or {_ABSENT} if the configuration does not exist")
    return text.lower()


def _read_outcome(text: str) -> Outcome:
    if text not in ("applied", "rejected"):
        raise InvalidParameter("outcome must be applied or rejected")
    return "applied" if text == "applied" else "rejected"


def _shorten(text: str, characters_max: int = _NAME_CHARACTERS_MAX) -> str:
    """Return one printable line. A long text is cut, because a refusal would lose the report."""
    line = to_line(text[: characters_max + 1])
    return line if len(line) <= characters_max else f"{line[: characters_max - 1]}…"
