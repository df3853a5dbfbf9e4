"""Conversion of the ``server.json`` of the MCP registry."""

import json
import re
from typing import Any

import pytest

from nacos_core.domain.ai import server_json
from nacos_core.domain.ai.rules import Refused
from support.ai_samples import PACKAGE, REMOTE

PYPI = {"registryType": "pypi", "identifier": "parcels"}
OCI = {"registryType": "oci", "identifier": "shop/parcels"}
KEY = {"environmentVariables": [{"name": "KEY", "isRequired": True}]}


def convert(**fields: Any) -> server_json.Converted:
    document = json.dumps({"name": "a/b", "version": "1", **fields}).encode()
    assert server_json.is_standard(document)
    return server_json.convert(document)


def command_of(package: dict[str, Any]) -> Any:
    return convert(packages=[package]).specification["localServerConfig"]["mcpServers"]["a/b"]


def named(name: str, **fields: Any) -> dict[str, Any]:
    return {"type": "named", "name": name, **fields}


def words(*values: str) -> list[dict[str, str]]:
    return [{"type": "positional", "value": each} for each in values]


@pytest.mark.parametrize(
    ("remote", "expected"),
    [
        (REMOTE, "mcp-streamable https parcels.example 443 /mcp?v=1"),
        ({"transport_type": "sse", "url": "http://[::1]:81"}, "mcp-sse http ::1 81 /"),
        (
            {"type": "sse", "url": "http://{at}.a/{v}", "variables": {"at": {"default": "eu"}, "v": {"value": "2"}}},
            "mcp-sse http eu.a 80 /2",
        ),
    ],
)
def test_first_usable_remote_gives_protocol_and_address(remote: dict[str, Any], expected: str) -> None:
    server, endpoint = convert(remotes=[REMOTE | {"url": "https://{tenant}.a/"}, remote], packages=[PACKAGE])
    assert endpoint is not None
    address = [endpoint["data"][each] for each in ("transportProtocol", "address", "port")]
    assert " ".join([server["protocol"], *address, server["remoteServerConfig"]["exportPath"]]) == expected


def test_frontends_have_one_transport_and_their_headers() -> None:
    header = {"name": "X-Zone", "value": "z-{zone}", "isSecret": True, "variables": {"zone": {"default": "1"}}}
    server, _ = convert(remotes=[REMOTE | {"headers": [header]}, REMOTE | {"type": "sse"}])
    [frontend] = server["remoteServerConfig"]["frontEndpointConfigList"]
    assert frontend["headers"][0].items() >= {"value": "z-1", "isSecret": True, "is_secret": True}.items()


@pytest.mark.parametrize(
    ("fields", "line"),
    [
        ({}, "npx -y @shop/parcels@1.0.0"),
        ({"runtimeHint": "node"}, "npx -y @shop/parcels@1.0.0"),
        (
            PYPI | {"registryBaseUrl": "https://r.example/"},
            "uvx --default-index=https://r.example/simple parcels@1.0.0",
        ),
        (
            OCI | {"identifier": "r.example/shop/parcels:2", "runtimeArguments": words("run", "shop/parcels:2")},
            "docker run -i --rm r.example/shop/parcels:2",
        ),
        ({"registryBaseUrl": "https://npm.example"}, "npx -y --registry=https://npm.example @shop/parcels@1.0.0"),
        ({"runtimeArguments": words("--yes", "@shop/parcels")}, "npx --yes @shop/parcels@1.0.0"),
        (PYPI, "uvx parcels@1.0.0"),
        (PYPI | {"runtimeArguments": [named("--from", value="parcels[cli]")]}, "uvx --from parcels[cli] parcels"),
        (PYPI | {"registryType": "nuget", "packageArguments": words("a")}, "dnx --yes parcels@1.0.0 -- a"),
        (OCI | KEY, "docker run -i --rm -e KEY shop/parcels:1.0.0"),
        (OCI | {"identifier": "r.example:5000/a:2"}, "docker run -i --rm r.example:5000/a:2"),
        (OCI | {"registryBaseUrl": "https://r.example"}, "docker run -i --rm r.example/shop/parcels:1.0.0"),
        (
            OCI | KEY | {"runtimeArguments": [*words("run"), named("-i"), named("-e"), *words("KEY", "shop/parcels")]},
            "docker run --rm -i -e KEY shop/parcels:1.0.0",
        ),
    ],
)
def test_package_becomes_the_command_of_its_registry(fields: dict[str, Any], line: str) -> None:
    command = command_of(PACKAGE | fields)
    assert " ".join([command["command"], *command["args"]]) == line


@pytest.mark.parametrize(
    ("argument", "expected"),
    [
        (named("--port", default="80"), ["--port", "80"]),
        (named("--port", description="The port"), []),
        (named("--api-key", description="The key", isRequired=True), ["--api-key", "${API_KEY}"]),
        (named("--stdio"), ["--stdio"]),
        (named("--safe", format="boolean", default="true"), ["--safe"]),
        (named("--safe", format="boolean", default="false"), []),
        (named("--at", value="{a}:{b}", variables={"a": {"default": "x"}}), ["--at", "x:{b}"]),
        (named("--at", value="{a}", variables={"a": {"isRequired": True}}), ["--at", "${A}"]),
        (named("--at", value="{a}", variables={"a": {}}), []),
        ({"type": "positional", "valueHint": "folder", "isRequired": True}, ["${FOLDER}"]),
        ({"type": "positional", "valueHint": "folder"}, []),
    ],
)
def test_argument_gets_its_value_or_a_placeholder(argument: dict[str, Any], expected: list[str]) -> None:
    assert command_of(PACKAGE | {"packageArguments": [argument]})["args"][2:] == expected


def test_first_revision_gets_the_fields_of_all_clients() -> None:
    variables = [{"name": "KEY", "is_required": True}, {"name": "ZONE", "default": "eu"}, {"name": "OPTIONAL"}]
    package = {"registry_name": "docker", "name": "parcels", "version": "2", "environment_variables": variables}
    server, _ = convert(id="other", version_detail={"version": "2+a"}, packages=[{**package}])
    assert (server["protocol"], server["versionDetail"]["version"], "id" in server) == ("stdio", "2_a", False)
    assert (
        server["packages"][0].items()
        >= {"registryType": "oci", "registry_type": "oci", "identifier": "parcels"}.items()
    )
    assert command_of(package)["env"] == {"KEY": "${KEY}", "ZONE": "eu"}


def test_icon_loses_what_the_java_client_cannot_decode() -> None:
    server, _ = convert(remotes=[REMOTE], icons=[{"src": "https://a/a.ico", "mimeType": "image/x-icon"}])
    assert server["icons"] == [{"src": "https://a/a.ico"}]


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"remotes": []}, "remotes"),
        ({"remotes": REMOTE}, "remotes"),
        ({"remotes": [REMOTE | {"type": "ws"}]}, "remotes[0].type"),
        *(
            ({"remotes": [REMOTE | {"url": url}]}, "remotes[0].url")
            for url in ("", "a/mcp", "https://{tenant}.a/", "http://a:x/", "http://[/", "http://me:secret@a/")
        ),
        ({"packages": [{"registryType": "npm"}]}, "packages[0].identifier"),
        ({"packages": [PACKAGE | {"identifier": "--call=a"}]}, "packages[0].identifier"),
        ({"packages": [PACKAGE | {"registryType": "mcpb"}]}, "packages[0].registryType"),
        ({"packages": [PACKAGE | {"transport": REMOTE}]}, "packages[0].transport"),
        ({"packages": [PACKAGE | {"runtimeArguments": words("serve")}]}, "packages[0].runtimeArguments"),
        ({"packages": [PACKAGE | {"runtimeHint": "node", "runtimeArguments": words("a")}]}, "packages[0].runtimeHint"),
    ],
)
def test_unusable_file_is_refused_with_the_field(fields: dict[str, Any], field: str) -> None:
    with pytest.raises(Refused, match=re.escape(f"`server.{field}`")):
        convert(**fields)


@pytest.mark.parametrize("own", [{"protocol": "stdio"}, {"remoteServerConfig": {}}, {"localServerConfig": {}}])
def test_specification_of_nacos_with_packages_is_not_converted(own: dict[str, Any]) -> None:
    assert not server_json.is_standard(json.dumps({"packages": [PACKAGE], **own}).encode())


def test_identifier_with_very_many_colons_takes_linear_time() -> None:
    """With quadratic time, this would exceed the timeout of the test."""
    identifier = ":" * 1_000_000 + "/a"
    assert command_of(PYPI | {"identifier": identifier, "version": "1", "transport": {"type": "stdio"}})["args"] == [
        f"{identifier}@1"
    ]


def test_template_cannot_multiply_a_long_value() -> None:
    remote = {"type": "sse", "url": "http://a/" + "{v}" * 1000, "variables": {"v": {"value": "x" * 1000}}}
    with pytest.raises(Refused, match="put more than 65536 characters into"):
        convert(remotes=[remote])
