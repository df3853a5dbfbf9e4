"""A server that the benchmark has not started, and the namespace that the benchmark borrows there."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from nacos_core.cli.bench.loads import Target
from nacos_core.cli.shared.printer import Printer
from nacos_core.cli.shared.questions import Forced, settle_objections
from nacos_core.cli.shared.remote import ServerOptions
from nacos_core.client.errors import ServerRefused
from nacos_core.client.visits import Visit
from nacos_core.errors import NacosCoreError, SettingsError


@contextmanager
def borrow_namespace(out: Printer, options: ServerOptions, force: Forced) -> Iterator[Target]:
    """Create a namespace for the loads, and remove it with its data however the block ends."""
    if options.cert_file:
        raise SettingsError("the load generator cannot present a certificate: use a server that asks for none")
    visit = Visit(options.prepare, options.timeout)
    settle_objections(out, visit.object_to_clients(), force)
    id = f"bench-{os.urandom(4).hex()}"
    target = Target(*visit.find_endpoint(), namespace=id)
    is_created = True  # also if Ctrl-C hides the answer
    try:
        try:
            visit.create_namespace(id, "Of a running benchmark. Remove it if none runs.")
        except ServerRefused:
            is_created = False
            raise
        yield target
    finally:
        if is_created:
            out.hint(f"removing the namespace {id}")
            try:
                visit.remove_with_data(id)
            except NacosCoreError, KeyboardInterrupt:
                out.note(f"the namespace {id} is left on the server: remove it with its configurations")
                raise
