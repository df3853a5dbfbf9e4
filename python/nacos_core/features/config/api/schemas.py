"""Endpoint that shows the JSON Schema of a configuration, and whether this server enforces it (schemas.md)."""

from nacos_core.features.config.api.changes import ABSENT
from nacos_core.features.config.api.parameters import OneConfig
from nacos_core.formats.validation.schema import explain_unenforced
from nacos_core.results.config import AttachedSchema
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, endpoint
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND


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
