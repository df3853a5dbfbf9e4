"""The messages and limits of the program ``schema_process.py``, for a node and for ``config plan``."""

from typing import Final

import msgspec

from nacos_core.formats.validation.schema import SLOW_BYTES_MAX, Subject, ValidationResult
from nacos_core.system.helper_programs import HelperProgram, Limits
from nacos_core.system.platforms import PLATFORM

SCHEMA_CPU_SECONDS: Final = 1.0
"""Processor time for one check, and for each ``SCHEMA_BYTES_PER_SECOND``. The process is ended after that."""
SCHEMA_BYTES_PER_SECOND: Final = 64 * 1024
SCHEMA_MEMORY_BYTES: Final = 512 * 1024 * 1024
"""Address space of the validation process, or a third of the node's memory if that is less. It is in its container."""
LENGTH_BYTES: Final = 4

read_answer = msgspec.msgpack.Decoder(tuple[ValidationResult, str]).decode


def load_program() -> HelperProgram:
    """Return the program."""
    return HelperProgram("nacos_core.formats.validation.schema_process", "the validation process")


def choose_limits() -> Limits:
    """Return the limits of the process for a command."""
    return Limits(SCHEMA_CPU_SECONDS, SCHEMA_MEMORY_BYTES)


def allow_seconds(subject: Subject) -> float:
    """Return the processor time for a check."""
    size = min(len(subject.content), SLOW_BYTES_MAX) if subject.type else 0
    return SCHEMA_CPU_SECONDS * (1 + size // SCHEMA_BYTES_PER_SECOND)


def list_arguments(subject: Subject) -> tuple[str, str, bytes, str, bytes | None]:
    """Return the arguments of ``schema_process.find_verdict``."""
    return subject.type, subject.schema, subject.content if subject.type else b"", subject.mask, subject.replaced


def write_request(subject: Subject) -> bytes:
    """Return a request with its length."""
    request = msgspec.msgpack.encode((allow_seconds(subject), *list_arguments(subject)))
    return len(request).to_bytes(LENGTH_BYTES, "big") + request


def explain_limit(code: int, cpu_seconds: float) -> str:
    """Return the limit for which the process has ended during a check; empty if it has another cause."""
    return PLATFORM.explain_exit(code, cpu_seconds)
