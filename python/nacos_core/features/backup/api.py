"""The endpoint that returns a backup of all replicated data."""

from nacos_core.features.backup.tasks import Backups
from nacos_core.server import responses
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, endpoint


@endpoint(
    GET("/nacos/v3/admin/core/backup", has_effect=True),  # it takes much time, so other sites must not cause it
    access="administrator",
    content="archive",
)
async def get_backup(call: Call) -> Deferred:
    """Return a backup of all replicated data, with password hashes, in the format of `nacos-core backup`."""
    headers = (
        *responses.BASE,
        ("Content-Type", "application/octet-stream"),
        ("Content-Disposition", "attachment;filename=nacos-core.backup"),
    )
    async with call.context.own(Backups).open() as parts:
        call.note("backup.read", "cluster")  # it contains password hashes and keys
        return await call.stream(headers, parts)
