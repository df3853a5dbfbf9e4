"""A node in its own thread, for tests that do not use trio. It keeps its port and its data."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Self

import trio

import nacos_core
from support.patience import PATIENCE_S
from support.ports import free_ports

if TYPE_CHECKING:
    from pathlib import Path


class NodeThread:
    """Context manager for a node. `stop` and `start` may be called repeatedly."""

    def __init__(self, data: Path, *, admin_password: str | None = None) -> None:
        self._data = data
        self._admin_password = admin_password
        self.port = free_ports(1)[0]

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def start(self) -> None:
        self._begun = threading.Event()
        self._failure: BaseException | None = None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        assert self._begun.wait(PATIENCE_S), "the node does not start"
        if self._failure is not None:
            raise self._failure

    def stop(self) -> None:
        if self._thread.is_alive():
            self._token.run_sync_soon(self._scope.cancel)
            self._thread.join(PATIENCE_S)

    def _run(self) -> None:
        try:
            trio.run(self._serve)
        except BaseException as failure:
            self._failure = failure
        finally:
            self._begun.set()

    async def _serve(self) -> None:
        self._token, self._scope = trio.lowlevel.current_trio_token(), trio.CancelScope()
        password = self._admin_password
        with self._scope:
            async with nacos_core.open_node(
                port=self.port, data=self._data, auth=password is not None, admin_password=password
            ) as node:
                assert node.http_port == self.port
                self._begun.set()
                await trio.sleep_forever()
