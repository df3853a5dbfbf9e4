"""The public interface: names with their parameters, options of the command line, and routes with their parameters.

`python -m released.surface` (in `tests`) prints it as JSON, for the version of nacos_core in its interpreter.
"""

from __future__ import annotations

import importlib
import inspect
import json
import pkgutil
import re
import urllib.request
from annotationlib import Format, get_annotations
from typing import Any

import trio

from nacos_core.tools import TOOLS
from support.command_lines import list_commands

MODULES = ("nacos_core", "nacos_core.client", "nacos_core.testing")
SINGLE_NAMES = (
    *("client.admin.Admin", "client.locks.LockClient"),
    *(
        "client.blocking.BlockingConfigClient",
        "client.blocking.BlockingNamingClient",
        "client.blocking.BlockingLockClient",
    ),
    *("integrations.asgi.Registration", "integrations.gunicorn.register", "integrations.httpx.ServiceTransport"),
)
"""Public names of modules without `__all__`."""
ADMINISTRATION = (
    *("access.Access", "accounts.Permissions", "accounts.Roles", "accounts.Tokens", "accounts.Users", "ai.AiRegistry"),
    *("backups.Backups", "changes.Changes", "cluster.Cluster", "config.Configurations", "gray.GrayReleases"),
    *("keys.Keys", "namespaces.Namespaces", "naming.Services", "values.Values", "webhooks.Webhooks"),
)
"""The parts of a client, such as `client.changes`."""
PARTS = ("config", "naming", "locks")
"""Attributes of a node whose classes have no public name."""


def describe() -> dict[str, dict[str, Any]]:
    """Return names, options and routes with their parameters, and metrics with their types."""
    names: dict[str, Any] = {}
    for module_name in MODULES:
        module = importlib.import_module(module_name)
        for name in module.__all__:
            names |= _describe(f"{module_name}.{name}", getattr(module, name))
    for name in SINGLE_NAMES:
        names |= _describe(f"nacos_core.{name}", pkgutil.resolve_name(f"nacos_core.{name}"))
    for name in ADMINISTRATION:
        full_name = f"nacos_core.client.administration.{name}"
        names |= _describe(full_name, pkgutil.resolve_name(full_name))
    parts, routes, metrics = trio.run(_ask_node)
    return {"names": names | parts, "options": _options(), "routes": routes, "metrics": metrics}


def _describe(name: str, value: Any) -> dict[str, Any]:
    if not inspect.isclass(value):
        return {name: _parameters(value) if callable(value) else None}
    has_fields = hasattr(value, "__dataclass_fields__") or hasattr(value, "__struct_fields__")
    found: dict[str, Any] = {name: _parameters(value) if has_fields else None}
    for base in reversed(value.__mro__):
        if not base.__module__.startswith("nacos_core"):
            continue
        for attribute in {*vars(base), *get_annotations(base, format=Format.FORWARDREF)}:
            if not attribute.startswith("_"):
                member = inspect.getattr_static(value, attribute, None)
                member = member.__func__ if isinstance(member, staticmethod | classmethod) else member
                found[f"{name}.{attribute}"] = _parameters(member) if inspect.isfunction(member) else None
    return found


def _parameters(function: Any) -> list[list[Any]]:
    return [
        [each.name, each.kind.name, each.default is not each.empty or each.kind.name.startswith("VAR_")]
        for each in inspect.signature(function).parameters.values()
        if each.name != "self"
    ]


async def _ask_node() -> tuple[dict[str, Any], dict[str, list[str]], dict[str, str]]:
    import nacos_core

    async with nacos_core.open_node(port=0) as node:
        names: dict[str, Any] = {}
        for part in PARTS:
            names |= _describe(f"nacos_core.Node.{part}", type(getattr(node, part)))
        document = json.loads(await trio.to_thread.run_sync(_read, node.http_port, "v3/api-docs"))
        metrics = await trio.to_thread.run_sync(_read, node.http_port, "actuator/prometheus")
    routes = {
        f"{method.upper()} {path}": sorted(_route_parameters(operation))
        for path, operations in document["paths"].items()
        for method, operation in operations.items()
    }
    return names, routes, dict(re.findall(r"^# TYPE (\S+) (\S+)", metrics, re.MULTILINE))


def _read(port: int, path: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/nacos/{path}", timeout=60) as answer:
        return str(answer.read().decode())


def _route_parameters(operation: dict[str, Any]) -> set[str]:
    names = {
        each["name"] if "name" in each else each["$ref"].rpartition("/")[2] for each in operation.get("parameters", ())
    }
    for content in operation.get("requestBody", {}).get("content", {}).values():
        names |= content.get("schema", {}).get("properties", {}).keys()
    return names


def _options() -> dict[str, list[str]]:
    """Return the options and arguments of each command. Each release was described by its own copy of this file."""
    found = {}
    for path, command in list_commands():
        found[path] = options = ["-h", "--help", *getattr(command, "commands", ())]
        for each in command.params:
            takes = "" if getattr(each, "is_flag", False) else f"={'|'.join(getattr(each.type, 'choices', ()))}"
            options += [f"{name}{takes}" for name in (*each.opts, *each.secondary_opts)]
    found["nacos-core"].append(f"command={'|'.join(('serve', *TOOLS))}")
    return found


def breaks(released: list[list[Any]] | None, now: list[list[Any]] | None) -> list[str]:
    """Return the reasons why calls with the released parameters would fail with the current ones."""
    if released is None or now is None:
        return [] if released is None else ["it cannot be called any more"]
    present = {name: (kind, is_optional) for name, kind, is_optional in now}
    found = []
    for name, _, is_optional in released:
        if name not in present:
            found.append(f"{name} is gone")
        elif is_optional and not present[name][1]:
            found.append(f"{name} must be given now")
    known = {name for name, _, _ in released}
    found += [
        f"{name} is new and must be given" for name, _, is_optional in now if name not in known and not is_optional
    ]
    ordered = [[name for name, kind, _ in each if kind.startswith("POSITIONAL")] for each in (released, now)]
    if ordered[1][: len(ordered[0])] != ordered[0]:
        found.append(f"the order is {ordered[1]}, and was {ordered[0]}")
    return found


def missing_options(released: list[str], now: list[str]) -> list[str]:
    """Return the options, and values of options, that a command no longer accepts."""
    values = {option: set(choices.split("|")) for option, has_value, choices in map(_split, now) if has_value}
    flags = {option for option, has_value, _ in map(_split, now) if not has_value}
    return [
        each
        for each, (option, has_value, choices) in zip(released, map(_split, released), strict=True)
        if not (_is_covered(choices, values.get(option)) if has_value else option in flags)
    ]


def _split(option: str) -> tuple[str, str, str]:
    return option.partition("=")


def _is_covered(choices: str, now: set[str] | None) -> bool:
    return now is not None and (now == {""} or ("" not in now and {*choices.split("|")} <= now))


if __name__ == "__main__":
    for number, (kind, entries) in enumerate(describe().items()):
        lines = ",\n".join(f"  {json.dumps(name)}: {json.dumps(entries[name])}" for name in sorted(entries))
        print(f'{",{"[not number]}\n"{kind}": {{\n{lines}\n}}', end="")
    print("\n}")
