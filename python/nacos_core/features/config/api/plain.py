"""Plain publications, whose commands the core has built. They go to the log in batches.

Such a publication has a content and perhaps a type. Its configuration is no template, is not encrypted, and has neither
a schema nor a gray release (``serve/routing/publications.rs``). A node whose steps must see each write, as for
validation or traces, takes none. A node without a cluster answers once it has applied a batch, and notifies afterwards.
"""

from functools import partial

from nacos_core._core import GrpcRequest, HttpRequest, Publications
from nacos_core.common.names import REQUEST_ID_HEADER
from nacos_core.errors import CheckOutdated, CommandRefused, NacosCoreError
from nacos_core.features.config.api import changes, grpc
from nacos_core.formats.content_types import TYPE_ALIASES, TYPES
from nacos_core.replication.proposals import Result
from nacos_core.server.feature import Host
from nacos_core.server.response_styles import style_of
from nacos_core.server.steps import Batch


def take_plain_publications(host: Host) -> None:
    """Ask the core for batches, if every step of the way to the log can check them."""
    if not host.context.writes.takes_batches:
        return
    host.handle(Publications, partial(_publish, host))
    endpoint = changes.publish_config
    host.hub.connections.prepare_publications(
        {each: each for each in TYPES} | TYPE_ALIASES,
        {route.path: style_of(route.path).success(True) for route in endpoint.routes},
        [input.header.lower() for each in endpoint.declarations for input in each.inputs if input.header],
    )


def _publish(host: Host, publications: Publications) -> None:
    context, numbers = host.context, range(len(publications))
    confirm = context.hub.connections.confirm_publication

    def handle(request: HttpRequest | GrpcRequest) -> None:
        host.handlers[type(request)](request)

    def answer(number: int, result: Result) -> None:
        if not isinstance(result, NacosCoreError):
            confirm(publications, number)
            return
        request = publications.request(number)
        # It has a schema or is encrypted by now, or it may be a retry. Its handler knows both cases.
        if isinstance(result, CheckOutdated) or (
            type(result) is CommandRefused and REQUEST_ID_HEADER in request.headers
        ):
            handle(request)
        elif isinstance(request, GrpcRequest):
            grpc.refuse_publication(context, request, result)
        else:
            changes.refuse_publication(context, request, result)

    batch = Batch(publications, publications.commands(), [partial(answer, each) for each in numbers])
    if not context.writes.propose_batch(batch):
        for request in map(publications.request, numbers):
            handle(request)
