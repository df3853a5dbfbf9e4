"""The messages and limits of the program ``schema_process.py``, for a node and for ``config plan``."""

from typing import Final

import msgspec

from nacos_core.formats.validation.schema import Subject, ValidationResult
from nacos_core.system.helper_programs import HelperProgram, Limits
from nacos_core.system.platforms import PLATFORM

SCHEMA_CPU_SECONDS: Final = 1.0
"""Processor time for one check, plus some for long YAML. The validation process is ended after that."""
SCHEMA_MEMORY_BYTES: Final = 512 * 1024 * 1024
"""Address space of the validation process, or a third of the node's memory if that is less. It is in its container."""
LENGTH_BYTES: Final = 4

read_answer = msgspec.msgpack.Decoder(tuple[ValidationResult, str]).decode


def load_program() -> HelperProgram:
    """Return the program, as it was installed at the first call."""
    return HelperProgram("nacos_core.formats.validation.schema_process", "the validation process")


def choose_limits() -> Limits:
    """Return the limits of the process for a command."""
    return Limits(SCHEMA_CPU_SECONDS, SCHEMA_MEMORY_BYTES)


def write_request(subject: Subject) -> bytes:
    """Return a request with its length."""
    content = subject.content if subject.type else b""
    request = msgspec.msgpack.encode((subject.type, subject.schema, content, subject.mask))
    return len(request).to_bytes(LENGTH_BYTES, "big") + request


def explain_exit(code: int) -> str:
    """Return the reason why the process has ended during a check."""
    return PLATFORM.explain_exit(code, SCHEMA_CPU_SECONDS) or f"the validation process ended with {code}"
