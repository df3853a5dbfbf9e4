"""An agent card of A2A 1.0 and two ``server.json`` of the MCP registry, for the tests with and without real clients."""

from typing import Any

NEW_INTERFACE = {"url": "https://trips.example/v1", "protocolBinding": "GRPC", "protocolVersion": "1.0"}
OLD_INTERFACE = {"url": "https://trips.example/old", "protocolBinding": "JSONRPC", "protocolVersion": "0.3"}
REQUIREMENTS = [{"schemes": {"token": {"list": ["read"]}, "key": {}}}, {}]
SECURITY = [{"token": ["read"], "key": []}, {}]
"""The same requirements in the form of 0.3."""
SECURE_CARD: dict[str, Any] = {
    "version": "1.0.0",
    "supportedInterfaces": [NEW_INTERFACE, OLD_INTERFACE],
    "securitySchemes": {
        "token": {"httpAuthSecurityScheme": {"scheme": "Bearer"}},
        "key": {"apiKeySecurityScheme": {"location": "header", "name": "X-Key"}},
    },
    "securityRequirements": REQUIREMENTS,
    "skills": [{"id": "plan", "name": "Plan", "securityRequirements": REQUIREMENTS}],
}

REMOTE = {"type": "streamable-http", "url": "https://parcels.example/mcp?v=1"}
REMOTE_SERVER: dict[str, Any] = {
    "version": "1.0.2+b5",
    "description": "Finds parcels",
    "remotes": [REMOTE | {"headers": [{"name": "X-Key", "isRequired": True, "default": "none"}]}],
}
ADDRESS = {"protocol": "https", "address": "parcels.example", "port": 443, "path": "/mcp?v=1"}
PACKAGE = {"registryType": "npm", "identifier": "@shop/parcels", "version": "1.0.0", "transport": {"type": "stdio"}}
LOCAL_SERVER: dict[str, Any] = {
    "version": "1.0.0",
    "packages": [PACKAGE | {"packageArguments": [{"type": "positional", "value": "serve"}]}],
}
COMMAND = {"command": "npx", "args": ["-y", "@shop/parcels@1.0.0", "serve"]}
