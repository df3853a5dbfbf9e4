"""gRPC requests of configurations that the core does not answer itself (protocol/grpc.md section 4)."""

from functools import partial
from typing import Final

from nacos_core._core import GrpcRequest, find_named_attributes
from nacos_core.common.names import namespace_of
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.config.gray_terms import parse_terms
from nacos_core.domain.config.rules import check_key, read_message
from nacos_core.errors import NacosCoreError
from nacos_core.features.config.api.requests import admit_publication, build_remove_command
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.gray import refuse_own_rules, refuse_unused
from nacos_core.features.config.service import ConfigCommands
from nacos_core.server.authorization import author_of, check, config_reader
from nacos_core.server.context import Context
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcError, GrpcParameters, grpc_endpoint
from nacos_core.server.grpc_responses import CONFIG_ABSENT
from nacos_core.server.parameters import read_flag

_FIELDS: Final = {each.v1_name or each.name: field for field, each in ATTRIBUTES.items()}
"""Names of attributes in commands, by their names in requests."""
_USUAL_NAMES: Final = frozenset({*_FIELDS, "type", "createOnly", "encryptedDataKey", "src_user", "changeMessage"})
"""Those that have nothing to do with gray releases."""


class NamedConfig(GrpcParameters):
    data_id: str | None = None
    group: str | None = None
    tenant: str | None = None
    tag: str | None = None


class RemovedConfig(NamedConfig):
    change_message: str | None = None


class PublishedConfig(NamedConfig):
    content: str | None = None
    cas_md5: str | None = None
    addition_map: dict[str, str | None] | None = None


@grpc_endpoint("ConfigQueryRequest", "ConfigQueryResponse", access="permission")
def get_config(call: GrpcCall, asked: NamedConfig) -> None:
    """Answer that a configuration does not exist: the core returns those that do."""
    key = (namespace_of(asked.tenant), asked.group or "", asked.data_id or "")
    check_key(*key)
    check(call.context, call.request, "r", "config", key)
    raise GrpcError(CONFIG_ABSENT, "config data not exist")


@grpc_endpoint("ConfigPublishRequest", "ConfigPublishResponse", access="permission")
def publish_config(call: GrpcCall, asked: PublishedConfig) -> None:
    """Publish a configuration."""
    context, request = call.context, call.request
    call.begin_write()
    named = find_named_attributes(asked.addition_map) if asked.addition_map else {}
    get = named.get
    create_only, message, tag = get("createOnly"), get("changeMessage"), get("tag") or asked.tag
    terms = None
    if tag or not _USUAL_NAMES.issuperset(named):
        refuse_own_rules(get)
        beta_ips = get("betaIps")
        terms = parse_terms(beta_ips, tag, lambda _: None) if beta_ips or tag else None
        refuse_unused(terms, get)
    publication = context.own(ConfigCommands).build_publish(
        asked.tenant,
        asked.group or "",
        asked.data_id or "",
        asked.content or "",
        get("type"),
        {_FIELDS[name]: value for name, value in named.items() if name in _FIELDS} if named else named,
        cas_md5=asked.cas_md5 or "",
        create_only=read_flag("createOnly", create_only) if create_only else False,
        encrypted_data_key=get("encryptedDataKey") or "",
        source_user=author_of(context, request, get("src_user")),
        source_ip=request.client_ip,
        message=read_message(message) if message else "",
    )
    command = admit_publication(context, request, publication, terms)
    call.propose(command, explain=partial(_hide_usage, call, command.namespace))


def _hide_usage(call: GrpcCall, namespace: str, error: NacosCoreError) -> Exception:
    return hide_usage(config_reader(call.context, call.request), namespace, error)


def refuse_publication(context: Context, request: GrpcRequest, error: NacosCoreError) -> None:
    """Answer a plain publication that has failed in the log."""
    call, asked = publish_config.begin(context, request)
    call.fail(_hide_usage(call, namespace_of(asked.tenant), error))


# Nacos leaves the code of a failed removal 0.
@grpc_endpoint("ConfigRemoveRequest", "ConfigRemoveResponse", access="permission", refused_code=0)
def remove_config(call: GrpcCall, asked: RemovedConfig) -> None:
    """Remove a configuration."""
    key = (asked.tenant, asked.group or "", asked.data_id or "")
    user = author_of(call.context, call.request, None)
    message = read_message(asked.change_message)
    call.begin_write()
    call.propose(build_remove_command(call.context, call.request, key, asked.tag or "", user, message))
