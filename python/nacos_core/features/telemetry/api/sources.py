"""The parts of a node that only metrics read."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

import msgspec

from nacos_core.server.connections.certificates import Certificates
from nacos_core.server.context import Context
from nacos_core.server.metrics import Family
from nacos_core.system.process import Processors


class Sources(msgspec.Struct, kw_only=True):
    """The parts of a node that only metrics read."""

    of_features: Sequence[Callable[[Context], Iterable[Family]]]
    failures: Mapping[str, int]
    """Number of unexpected errors by the name of the part that failed."""
    data_folder: Path
    certificates: Certificates | None
    """None: clients cannot use TLS."""
    processors: Processors = msgspec.field(default_factory=Processors)
