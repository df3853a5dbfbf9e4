"""Decodes answers into the types of ``results``. Only this module knows which fields older servers omit."""

from typing import Any, Final

import msgspec
from msgspec import inspect

from nacos_core.client.errors import ServerRefused

_OMITTED: Final[dict[str, dict[str, object]]] = {
    "ApplyDetails": {"values": []},
    "ApplySummary": {"changeId": "", "valuesCount": 0},
    "BulkResult": {"succCount": 0, "skipCount": 0},
    "ChangePage": {"completeSince": None, "isShortened": False},
    "ChangeRow": {"dueTime": None, "isStale": False, "isOverride": False, "filled": [], "filledCount": 0},
    "ConfigVersion": {"revision": "", "isHidden": False, "time": 0, "user": None},
    "Delivery": {"silentMemberCount": 0, "otherRejections": []},
    "GrayVersion": {"formalChange": {"time": 0, "user": None}},
    "ListedWebhook": {"groups": []},
    "NamespaceDetail": {"namespaceDesc": None},
    "NearestRules": {"dividedServices": []},
    "ReviewedChange": {"resourceType": ""},
    "RolloutEvidence": {"withoutCanary": "", "rejection": "", "checks": [], "seconds": 0}
    | {f"{each}Count": 0 for each in ("clients", "instances", "applied", "rejected", "unheard", "allowed")},
    "RolloutStatus": {"configsCount": 1, "valuesCount": 0},
    "StartedChange": {"warnings": []},
    "ValueUser": {"hiddenBy": []},
    "ValueVersion": {"changeId": "", "isRemoval": False},
    "WatchedAddresses": {"failingCount": 0, "rejectedCount": 0},
}
"""By the name of the type, so that a command imports only the types that it needs."""


def decode[Answer](data: object, type: type[Answer]) -> Answer:
    """Return the data of a response as this type. Raise ``ServerRefused`` if it has another form."""
    try:
        try:
            return msgspec.convert(data, type)
        except msgspec.ValidationError:
            return msgspec.convert(_complete(data, inspect.type_info(type)), type)
    except (msgspec.ValidationError, KeyError) as error:
        raise ServerRefused(f"cannot read the answer of this server, which may be a newer version: {error}") from None


def _complete(data: Any, type: inspect.Type) -> Any:
    if isinstance(type, inspect.UnionType):
        return _complete(data, type.types[0])
    if isinstance(type, inspect.ListType) and isinstance(data, list):
        return [_complete(each, type.item_type) for each in data]
    if isinstance(type, inspect.StructType) and isinstance(data, dict):
        whole = _OMITTED.get(type.cls.__name__, {}) | _derive(type.cls.__name__, data) | data
        return {
            it.encode_name: _complete(whole[it.encode_name], it.type) for it in type.fields if it.encode_name in whole
        }
    return data


def _derive(name: str, data: dict[str, Any]) -> dict[str, object]:
    """Return the omitted fields that follow from others. Before 0.4.0, the id of a change was its kind and number."""
    match name:
        case "ChangeRow":
            numbers = {f"{kind}Id": data["number"] if data["kind"] == kind else None for kind in ("request", "rollout")}
            return {"changeId": data["id"], "undoesId": data["undoes"], "undoneById": data["undoneBy"], **numbers}
        case "NewChange":
            return {"changeId": data["id"]}
        case "ReviewRequest":
            return {"changeId": f"request-{data['id']}"}
        case "RolloutStatus":
            count = data["selected"]["count"]
            evidence = {"summary": f"watched addresses: {count}", "addressesCount": count}
            return {"changeId": f"rollout-{data['id']}", "evidence": evidence}
        case "NamedValue":
            return {"changeId": "", "configsCount": data["usersCount"]}
        case "ListeningClient":
            return {"state": "behind" if data["isBehind"] else "received"}
        case _:
            return {}
