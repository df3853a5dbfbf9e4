"""Lets tests prepare and check a Nacos 1 or 2 with the requests of version 3 of the API."""

from typing import Any

import httpx

_PATHS = {
    "admin/core/namespace": "console/namespaces",
    "admin/cs/config": "cs/configs",
    "admin/cs/config/beta": "cs/configs",
    "admin/cs/capacity": "cs/capacity",
    "admin/ns/service": "ns/service",
    "admin/ns/cluster": "ns/cluster",
    "admin/ns/instance": "ns/instance",
    "auth/user": "auth/users",
    "auth/role": "auth/roles",
    "auth/permission": "auth/permissions",
}
_CATALOG = {
    "admin/ns/service": "ns/catalog/service",
    "admin/ns/service/list": "ns/catalog/services",
    "admin/ns/instance/list": "ns/catalog/instances",
}
_CONFIG_NAMES = {"namespaceId": "tenant", "groupName": "group", "configTags": "config_tags"}
_NAMESPACE_NAMES = {
    "POST": {"namespaceId": "customNamespaceId"},
    "PUT": {"namespaceId": "namespace", "namespaceName": "namespaceShowName"},
}


class OlderApi(httpx.Client):
    """Sends requests for paths below `v3/` in version 1, and returns their responses in the form of version 3."""

    def request(self, method: str, url: Any, **options: Any) -> httpx.Response:
        if not str(url).startswith("v3/"):
            return super().request(method, url, **options)
        path = url.removeprefix("v3/")
        older = _CATALOG[path] if method == "GET" and path in _CATALOG else _PATHS[path.removesuffix("/list")]
        fields = _rename(method, path, dict(options.get("params") or {}))
        response = super().request(method, f"v1/{older}", params=fields, headers=options.get("headers"))
        if response.status_code != 200:
            return response
        found = response.json() if response.text.startswith(("{", "[")) else response.text or None
        if isinstance(found, dict) and "code" in found:
            if found["code"] != 200:
                return httpx.Response(500, json=found)
            found = found.get("data")
        return httpx.Response(500 if found == "false" else 200, json={"code": 0, "data": _reshape(older, found)})


def _rename(method: str, path: str, fields: dict[str, str]) -> dict[str, str]:
    names = _NAMESPACE_NAMES.get(method, {}) if "namespace" in path else _CONFIG_NAMES if "/cs/" in path else {}
    fields = {names.get(name, name): value for name, value in fields.items()}
    if fields.get("tenant") == "public":
        fields["tenant"] = ""
    if path.endswith("/beta"):
        fields["beta"] = "true"
    elif (method, path) == ("GET", "admin/cs/config"):
        fields["show"] = "all"
    elif path == "admin/ns/instance/list":
        fields |= {"pageNo": "1", "pageSize": "500"}
    if "serviceName" in fields:
        fields["serviceName"] = f"{fields.pop('groupName', 'DEFAULT_GROUP')}@@{fields['serviceName']}"
    return fields


def _reshape(path: str, found: Any) -> Any:
    if path == "ns/catalog/service":
        return found["service"] | {"clusterMap": {each["name"]: each for each in found["clusters"]}}
    if path == "ns/catalog/services":
        return {"pageItems": found["serviceList"]}
    if path == "ns/catalog/instances":
        return found["list"]
    if path == "cs/configs" and isinstance(found, dict) and "pageItems" in found:
        return {"pageItems": [each | {"groupName": each["group"]} for each in found["pageItems"]]}
    return found
