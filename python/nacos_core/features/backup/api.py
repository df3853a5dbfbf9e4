"""Endpoints that return a backup of all replicated data, and that end the pause of a restored copy."""

from nacos_core.features.backup.tasks import Backups
from nacos_core.server import responses
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import GET, POST, endpoint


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


@endpoint(POST("/nacos/v3/admin/core/cluster/resume"), access="administrator", response=str)
async def resume_copy(call: Call) -> str:
    """Allow the webhooks, scheduled changes, rollouts and scheduled backups of a cluster that was restored."""
    if await call.context.cluster.resume():
        call.note("cluster.resume", "cluster")
    return "ok"
