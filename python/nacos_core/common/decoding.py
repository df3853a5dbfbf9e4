"""What a decoder may raise."""

from typing import Final

import msgspec

DECODING_ERRORS: Final = (msgspec.MsgspecError, ValueError, OverflowError, RecursionError)
"""Errors of msgspec decoders: its own ones, invalid UTF-8, numbers that are too large, and values nested too deeply."""
