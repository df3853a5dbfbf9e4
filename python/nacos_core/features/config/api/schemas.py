"""Endpoints that show the JSON Schema of a configuration, and the contents that violate theirs (schemas.md)."""

from typing import Final

import trio

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.api.parameters import OneConfig
from nacos_core.features.config.tasks.violations import Violations
from nacos_core.formats.validation.schema import explain_unenforced
from nacos_core.results.config import AttachedSchema, SchemaViolations
from nacos_core.server.authorization import may
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND

_FIRST_SEARCH_SECONDS: Final = 1.0
"""How long an answer waits for the first search after a start."""


@endpoint(
    GET("/nacos/v3/admin/cs/config/schema", "/nacos/v3/console/cs/config/schema"),
    access="permission",
    response=AttachedSchema,
    statuses=(404,),
)
def get_schema(call: Call, asked: OneConfig) -> AttachedSchema:
    """Return the JSON Schema of a configuration, and the reason if this server does not enforce it."""
    config = call.context.hub.configs.get(*asked.key)
    if config is None:
        raise RequestError(404, NOT_FOUND, ABSENT)
    strictness = call.context.settings.config_validation
    schema = config.schema if config.schema and not config.schema.isspace() else None
    return AttachedSchema(schema, strictness.value, schema and explain_unenforced(schema, config.type))


@endpoint(GET("/nacos/v3/console/cs/config/schema/violations"), access="permission", response=SchemaViolations)
async def list_violations(call: Call) -> SchemaViolations:
    """Return the stored contents that violate their schema, as far as the user may read them."""
    violations = call.context.own(Violations)
    with trio.move_on_after(_FIRST_SEARCH_SECONDS):
        await violations.has_searched.wait()
    found = [
        Diagnostic("against-schema", text, item="/".join(key))
        for key, text in sorted(violations.list_present())
        if may(call.context, call.request, "r", "config", key)
    ]
    return SchemaViolations(found, violations.has_searched.is_set())
