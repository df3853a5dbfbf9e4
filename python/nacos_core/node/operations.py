"""The methods of ``Node`` that a feature implements."""

from nacos_core.features.accounts.tasks.administrator import AdministratorPassword
from nacos_core.features.cluster.replicas.commands import FinishUpgrade
from nacos_core.features.encryption.api import find_status
from nacos_core.replication.versions import VERSION
from nacos_core.results.cluster import EncryptionStatus
from nacos_core.server.context import Context


def find_generated_password(context: Context) -> str | None:
    """See ``Node.generated_password``."""
    return context.own(AdministratorPassword).generated


def find_dns_port(context: Context) -> int | None:
    """See ``Node.dns_port``."""
    if context.settings.dns_port is None:
        return None
    from nacos_core.features.dns.tasks import DnsPort

    return context.own(DnsPort).port


async def find_encryption_status(context: Context) -> EncryptionStatus:
    """See ``Node.encryption_status``."""
    return await find_status(context)


async def finish_upgrade(context: Context) -> None:
    """See ``Node.finish_upgrade``."""
    await context.writes.proposer("embedded").apply(FinishUpgrade(VERSION))
