"""Plain publications over gRPC, whose commands the core has built. They go to the log in batches."""

from functools import partial
from typing import TYPE_CHECKING

from nacos_core._core import GrpcRequest, Publications
from nacos_core.common.content_types import TYPE_ALIASES, TYPES
from nacos_core.errors import NacosCoreError
from nacos_core.features.config.api.grpc import refuse_publication
from nacos_core.server.writes import PlainWrites

if TYPE_CHECKING:
    from nacos_core.replication.proposals import Result
    from nacos_core.server.feature import Host


def take_plain_publications(host: "Host") -> None:
    """Ask the core for batches, if every step of the way to the log can check them."""
    if host.context.writes.takes_batches:
        host.handle(Publications, partial(_publish, host))
        host.hub.connections.prepare_publications({each: each for each in TYPES} | TYPE_ALIASES)


def _publish(host: "Host", publications: Publications) -> None:
    context, numbers = host.context, range(len(publications))
    confirm = context.hub.connections.confirm_publication

    def answer(number: int, result: "Result") -> None:
        if isinstance(result, NacosCoreError):
            refuse_publication(context, publications.request(number), result)
        else:
            confirm(publications, number)

    batch = PlainWrites(publications, publications.commands(), [partial(answer, each) for each in numbers])
    if not context.writes.propose_batch(batch):
        for number in numbers:
            host.handlers[GrpcRequest](publications.request(number))
