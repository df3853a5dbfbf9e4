"""Log records on stderr: as text, or as one JSON object each."""

import logging
import sys

from nacos_core.common.printable import to_line, to_lines
from nacos_core.system.output import output_of


class OneLine(logging.Formatter):
    """Formatter that writes each record on one line, so that clients cannot forge log records.

    Tracebacks are indented.
    """

    def formatMessage(self, record: logging.LogRecord) -> str:
        """Return the line with control characters escaped as in Python."""
        return to_line(super().formatMessage(record))

    def formatException(self, ei: logging._SysExcInfoType) -> str:
        """Return the traceback, indented."""
        return to_lines(super().formatException(ei)).replace("\n", "\n  ")


class JsonLine(logging.Formatter):
    """Formatter that writes each record as a JSON object on one line.

    The attribute ``fields`` of a record, a dict, adds further keys.
    """

    def format(self, record: logging.LogRecord) -> str:
        """Return the object."""
        import msgspec

        from nacos_core.system.clock import timestamp

        values = {
            "time": timestamp(int(record.created * 1000)),
            "level": record.levelname.lower(),
            "logger": record.name,
            "message": record.getMessage(),
        }
        if record.exc_info:
            values["traceback"] = self.formatException(record.exc_info)
        # Texts of clients and of the system may contain bytes that were not UTF-8.
        shown = {key: text.encode(errors="backslashreplace").decode() for key, text in values.items()}
        return msgspec.json.encode({**shown, **getattr(record, "fields", {})}).decode()


class _ToStderr(logging.Handler):
    """Handler that never waits for the reader of stderr."""

    def __init__(self) -> None:
        super().__init__()
        self._output = output_of(sys.stderr)
        self._output.describe_loss = self._describe_loss

    def emit(self, record: logging.LogRecord) -> None:
        try:
            self._output.write_line(self.format(record))
        except Exception:
            self.handleError(record)

    def _describe_loss(self, count: int) -> str:
        text = f"dropped {count} log records, because the terminal or the reader of stderr did not take them"
        return self.format(logging.LogRecord("nacos_core", logging.WARNING, "", 0, text, (), None))


def log_to_stderr(level: str, log_format: str = "text") -> None:
    """Write log records of this level and above to stderr, one line each."""
    log = _ToStderr()
    text = OneLine("%(asctime)s %(levelname)s %(name)s: %(message)s")
    log.setFormatter(JsonLine() if log_format == "json" else text)
    logging.basicConfig(level=level.upper(), handlers=[log])
