"""Starts and talks to the program ``schema_process.py``, for a node and for ``config plan``."""

from typing import Final

import msgspec

from nacos_core.formats.validation.schema import Subject, ValidationResult
from nacos_core.system import helper_programs
from nacos_core.system.platforms import PLATFORM

SCHEMA_CPU_SECONDS: Final = 1.0
"""Processor time for one check, plus some for long YAML. The validation process is ended after that."""
SCHEMA_MEMORY_BYTES: Final = 512 * 1024 * 1024
"""Address space of the validation process, or a third of the node's memory if that is less. It is in its container."""
LENGTH_BYTES: Final = 4
NO_INTERPRETER: Final = "there is no Python interpreter to start the validation process"

read_answer = msgspec.msgpack.Decoder(tuple[ValidationResult, str]).decode


def build_command(memory_bytes: int = SCHEMA_MEMORY_BYTES) -> list[str]:
    """Return the command line of the process. Its input is the result of ``read_program``, and then the requests."""
    return helper_programs.build_command(f"{SCHEMA_CPU_SECONDS:g}", f"{memory_bytes}")


def read_program() -> bytes:
    """Return the program, as it was installed at the first call."""
    return helper_programs.read_program(
        "formats/validation/schema_process.py",
        "formats/parse_errors.py",
        "formats/yaml_*.py",
        "formats/validation/yaml_rules.py",
        "formats/properties.py",
        "system/platforms/*.py",
    )


def write_request(subject: Subject) -> bytes:
    """Return a request with its length."""
    content = subject.content if subject.type else b""
    request = msgspec.msgpack.encode((subject.type, subject.schema, content, subject.mask))
    return len(request).to_bytes(LENGTH_BYTES, "big") + request


def explain_exit(code: int) -> str:
    """Return the reason why the process has ended during a check."""
    return PLATFORM.explain_exit(code, SCHEMA_CPU_SECONDS) or f"the validation process ended with {code}"
