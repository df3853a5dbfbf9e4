"""The signals that end a command: SIGINT and SIGTERM, or on Windows Ctrl-C and Ctrl-Break."""

from nacos_core.system.platforms import PLATFORM


async def wait_for_signal() -> None:
    """Wait for one of the signals. Among several receivers, only the latest gets it."""
    with PLATFORM.open_signal_receiver() as signals:
        await anext(signals)
