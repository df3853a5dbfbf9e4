"""The items that the target would refuse. A dry run writes nothing, so it has to ask."""

import json
from typing import Any, Final

import msgspec

from nacos_core.client.any_server.model import Config, Instance, Service
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import NotFound
from nacos_core.common.optional_core import HAS_CORE
from nacos_core.domain.config import rules
from nacos_core.errors import InvalidParameter
from nacos_core.migration.report import Report

_ASKED_COUNT: Final = 20


def find_config_refusal(namespace: str, config: Config, report: Report) -> str:
    """Return why a configuration cannot be stored; empty if it can."""
    if not HAS_CORE:
        report.note("names of configurations are not checked, because this installation has no core")
    try:
        rules.check_key(namespace, *config.key)
        rules.check_new_key(*config.key)
        rules.check_content(config.content)
        rules.check_attributes(msgspec.structs.asdict(config))
    except InvalidParameter as error:
        return str(error)
    return ""


async def check_instances(
    target: AnyServer, namespace: str, service: Service, instances: list[Instance], report: Report
) -> list[Instance]:
    """Report the instances that would be refused, or lose their health check. Return the refused ones."""
    try:
        verdicts = await _ask(target, namespace, service, instances)
    except NotFound:
        report.note("the target is too old to tell which instances it would refuse")
        return []
    refused = []
    for each, verdict in zip(instances, verdicts, strict=True):
        name = each.item(namespace, service.key).name
        if verdict["refusal"]:
            refused.append(each)
            report.add("instances", "refused", name, verdict["refusal"])
        elif _loses_check(service, each, verdict):
            report.note(
                f"{name} loses its health check: it needs an IP address in --health-check-networks of the target"
            )
    return refused


async def _ask(target: AnyServer, namespace: str, service: Service, instances: list[Instance]) -> list[Any]:
    place = {"namespaceId": namespace, "groupName": service.group, "serviceName": service.name}
    described = [msgspec.structs.asdict(each) | {"clusterName": each.cluster} for each in instances]
    verdicts = []
    for start in range(0, len(described), _ASKED_COUNT):
        form = place | {"instances": json.dumps(described[start : start + _ASKED_COUNT])}
        verdicts += await target.admin.request("POST", "/nacos/v3/admin/ns/instance/check", form)
    return verdicts


def _loses_check(service: Service, instance: Instance, verdict: dict[str, Any]) -> bool:
    cluster = service.clusters.get(instance.cluster)
    type = "TCP" if cluster is None else cluster.health_checker.get("type", "TCP")
    if instance.ephemeral or type == "NONE":
        return False
    return not verdict["mayBeChecked"] or (type != "TCP" and bool(verdict.get("isPortOnly")))
