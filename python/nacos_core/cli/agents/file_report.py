"""Tells the server which instances a file may have, so that a drain waits for it."""

import socket
from collections.abc import Set
from pathlib import Path

from nacos_core import Client
from nacos_core.cli.agents.sources import Source
from nacos_core.domain.naming.file_states import FileInput, FileState, Problem


class FileReporter:
    """An address counts from before its first write until a content without it is in use."""

    def __init__(self, client: Client, path: Path, source: Source) -> None:
        self._client, self._source = client, source
        self._name = f"{socket.gethostname()}:{path}".encode(errors="replace").decode()
        self.addresses: Set[tuple[FileInput, str]] = set()
        self._is_known = not path.exists()
        self._problem: Problem = ""

    async def announce(self, addresses: Set[tuple[FileInput, str]]) -> None:
        """Report the addresses of a content that will be tried."""
        self.addresses = self.addresses | addresses
        await self._send()

    async def confirm(self, addresses: Set[tuple[FileInput, str]]) -> None:
        """Report that the program has a content with exactly these addresses."""
        self.addresses, self._is_known, self._problem = addresses, True, ""
        await self._send()

    async def fail(self, problem: Problem) -> None:
        """Report that the file is not current."""
        self._problem = problem
        await self._send()

    async def _send(self) -> None:
        held: dict[FileInput, list[str]] = {each: [] for each in sorted(self._source.inputs)}
        for service, address in sorted(self.addresses):
            held[service].append(address)
        state = FileState(self._name, [*held.items()], self._is_known, self._source.has_all_inputs, self._problem)
        await self._client.config._reporter.report_file(state)
