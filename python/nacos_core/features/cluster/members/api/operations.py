"""Endpoints for operators of a running node: log levels, the Raft log, ids (protocol/http.md section 6.2).

Operations on the Raft log take a JSON body or parameters: Nacos documents the first, and its clients send the second.
There is one log with one group, so ``groupId`` makes no difference.
"""

import logging
from typing import Any, Final

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.server.call import DEFERRED, Call, Deferred
from nacos_core.server.endpoint import ADMIN, GET, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Body, Input, Parameters, composed
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import PARAMETER_MISSING, VALIDATION

_logger = logging.getLogger(__name__)

_ROOT: Final = "nacos_core"
_LEVELS: Final = {
    **dict.fromkeys(("all", "trace", "debug"), logging.DEBUG),
    "info": logging.INFO,
    **dict.fromkeys(("warn", "warning"), logging.WARNING),
    "error": logging.ERROR,
    "off": logging.CRITICAL + 1,
}
"""By the names of Nacos and of ``--log-level``."""
_ALIASES: Final = {
    **dict.fromkeys(("core-raft", "naming-raft"), "consensus.raft.driver"),
    **dict.fromkeys(("core-distro", "naming-distro"), "consensus.distro.driver"),
    "core-cluster": "consensus.membership.driver",
    "core": "consensus",
    "core-auth": "features.accounts",
    "config-server": "features.config",
    "naming-server": "features.naming",
}
"""Names of Nacos for loggers that this server has, too."""
_NACOS_PREFIXES: Final = ("core-", "config-", "naming-")
"""Nacos has more loggers with such names. They are accepted and have no effect."""

_MEMBER_PATH: Final = "/nacos/v3/admin/core/cluster/member"
_ONE_BY_ONE: Final = f"members change one by one: POST or DELETE {_MEMBER_PATH}"
_NOT_OFFERED: Final = {
    "removePeers": _ONE_BY_ONE,
    "changePeers": _ONE_BY_ONE,
    **dict.fromkeys(
        ("restRaftCluster", "resetRaftCluster"),
        f"it would lose committed entries. Remove lost members with DELETE {_MEMBER_PATH}",
    ),
}
"""Reasons by the command of Nacos, one of which is misspelled there."""
_OFFERED: Final = ("transferLeader", "removePeer", "doSnapshot")


class LogLevel(msgspec.Struct, rename="camel"):
    """A logger with its new level."""

    log_name: str | None = None
    log_level: str | None = None


class RaftOperation(msgspec.Struct, rename="camel"):
    """An operation on the Raft log."""

    command: str | None = None
    value: str | None = None


def _read_log_level(call: Call, name: str | None, level: str | None) -> tuple[str, str]:
    wanted: LogLevel = _decode_body(call, LogLevel) if call.request.body else LogLevel(name, level)
    if not wanted.log_name:
        raise MissingParameter("logName", "Log name is required: parameter 'logName' is missing")
    if not wanted.log_level:
        raise MissingParameter("logLevel", "Log level is required: parameter 'logLevel' is missing")
    return wanted.log_name, wanted.log_level


class ChangedLogLevel(Parameters):
    logger: tuple[str, str] = composed(
        _read_log_level,
        Input("logName", "Name of a logger of this node.", required=ALWAYS),
        Input("logLevel", "all, trace, debug, info, warn, error or off.", required=ALWAYS),
        body=Body(LogLevel),
    )


@endpoint(
    PUT("/nacos/v1/ns/operator/log", "/nacos/v1/ns/ops/log", audience=ADMIN),
    PUT("/nacos/v2/ns/operator/log", "/nacos/v2/ns/ops/log", audience=ADMIN),
    PUT("/nacos/v3/admin/core/ops/log", "/nacos/v3/admin/cs/ops/log", "/nacos/v3/admin/ns/ops/log"),
    access="administrator",
    response=str,
)
def set_log_level(call: Call, asked: ChangedLogLevel) -> str:
    """Set the level of a logger of this node and of all below it, until the node stops."""
    name, level = asked.logger
    number = _LEVELS.get(level.lower())
    if number is None:
        raise RequestError(400, VALIDATION, f"unknown logLevel {level!r}: use {', '.join(_LEVELS)}")
    known = sorted(each for each in logging.root.manager.loggerDict if f"{each}.".startswith(f"{_ROOT}."))
    selected = f"{_ROOT}.{_ALIASES[name]}" if name in _ALIASES else name if name in known else ""
    if not selected and not name.startswith(_NACOS_PREFIXES):
        text = f"logName: there is no logger {name!r}, there are {', '.join((*_ALIASES, *known))}"
        raise RequestError(400, VALIDATION, text)
    if not selected:
        _logger.warning("ignoring the level of %.40r: only Nacos has this logger", name)
        return "ok"
    for below in known:
        if below.startswith(f"{selected}."):
            logging.getLogger(below).setLevel(logging.NOTSET)  # inherits the level
    logging.getLogger(selected).setLevel(number)
    _logger.warning("set the level of the logger %s to %s", selected, level.lower())
    call.note("logger.set", f"logger {selected}", level.lower())
    return "ok"


@endpoint(POST("/nacos/v3/admin/cs/ops/localCache"), access="administrator", response=str)
def refresh_cache(call: Call) -> str:
    """Succeed without doing anything: this server answers from its store, and has no cache of it."""
    return "Local cache updated from store successfully!"


class IdState(msgspec.Struct, rename="camel"):
    """The last id of a resource."""

    current_id: int
    worker_id: int


class IdSource(msgspec.Struct):
    """A source of ids."""

    resource: str
    info: IdState


@endpoint(GET("/nacos/v3/admin/core/ops/ids"), access="reader", response=list[IdSource])
def list_id_sources(call: Call) -> list[IdSource]:
    """Return the last id of configurations and events. All nodes count together."""
    return [IdSource("config", IdState(call.context.hub.configs.last_event_id, 0))]


def _read_operation(call: Call, command: str | None, value: str | None) -> tuple[str, str]:
    wanted: RaftOperation = _decode_body(call, RaftOperation) if call.request.body else RaftOperation(command, value)
    if not wanted.command:
        raise MissingParameter("command", f"Raft command is required: 'command' is one of {', '.join(_OFFERED)}")
    if wanted.command in _NOT_OFFERED:
        text = f"{wanted.command} is not offered: {_NOT_OFFERED[wanted.command]}"
        raise RequestError(400, VALIDATION, text)
    if wanted.command not in _OFFERED:
        raise RequestError(400, VALIDATION, f"unknown command {wanted.command!r}: use {', '.join(_OFFERED)}")
    if wanted.command == "removePeer" and not wanted.value:
        raise RequestError(
            400, PARAMETER_MISSING, "parameter 'value' is missing: it names the member by its id or address"
        )
    return wanted.command, (wanted.value or "").strip()


class OperatedRaft(Parameters):
    operation: tuple[str, str] = composed(
        _read_operation,
        Input("command", "transferLeader, removePeer or doSnapshot.", required=ALWAYS),
        Input("value", "Id or `host:port` of the member."),
        body=Body(RaftOperation),
    )


@endpoint(
    POST("/nacos/v1/core/ops/raft", "/nacos/v2/core/ops/raft", audience=ADMIN),
    POST("/nacos/v3/admin/core/ops/raft"),
    access="administrator",
    statuses=(504,),
)
def operate_raft(call: Call, asked: OperatedRaft) -> Deferred:
    """Transfer the leadership, remove a member, or take a snapshot of this node."""
    command, value = asked.operation
    _logger.info("Raft operation %s %r", command, value)
    cluster = call.context.cluster
    actions = {"transferLeader": cluster.transfer, "removePeer": cluster.remove, "doSnapshot": cluster.snapshot}
    actions[command](value, call.when_done(lambda _: call.note(f"raft.{command}", f"member {value}" if value else "")))
    return DEFERRED


def _decode_body(call: Call, type: Any) -> Any:
    try:
        return msgspec.json.decode(call.request.body, type=type)
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body cannot be read: {error}") from None
