"""Declarations of parameters that are numbers, such as those of pages."""

from typing import Final

from nacos_core.server.call import Call
from nacos_core.server.parameters import Input, composed, converted
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import VALIDATION

INTEGER_MAX: Final = 2**31 - 1
LONG_MAX: Final = 2**63 - 1
PAGE_SIZE_DEFAULT: Final = 100


def read_integer(name: str, text: str, maximum: int = LONG_MAX) -> int:
    """Return the number; raise ``RequestError`` unless it is one from 0 to ``maximum``."""
    # No number of more digits is in range, and Python refuses to read very long ones.
    value = int(text) if text.isascii() and text.isdigit() and len(text) <= len(str(maximum)) else -1
    if not 0 <= value <= maximum:
        raise RequestError(400, VALIDATION, f"Failed to convert '{name}' with value: '{text}'")
    return value


def integer[T: (int, "int | None")](
    name: str, meaning: str, *, default: T = 0, maximum: int = LONG_MAX, required: tuple[int, ...] = ()
) -> T:
    """Declare a number from 0 to ``maximum``."""
    input = Input(name, meaning, "integer", required=required)
    return converted(input, lambda name, text: read_integer(name, text, maximum), default)


def positive(name: str, meaning: str, *, default: int, required: tuple[int, ...] = ()) -> int:
    """Declare a number from 1. An empty text is refused like a missing one."""

    def read(call: Call, text: str | None) -> int:
        if not text:
            raise MissingParameter(name)
        value = read_integer(name, text, INTEGER_MAX)
        if value < 1:
            text = f"Required parameter '{name}' should be positive integer, current is {value}"
            raise RequestError(400, VALIDATION, text)
        return value

    return composed(read, Input(name, meaning, "integer", required=required), default=default)


PAGE_NO: Final = positive("pageNo", "Page number, from 1.", default=1)
PAGE_SIZE: Final = positive("pageSize", "Items per page (default: 100).", default=PAGE_SIZE_DEFAULT)
