"""Carries the HTTP requests of the clients. It can let a colleague act between two of them."""

from contextlib import contextmanager
from http.client import HTTPConnection
from unittest.mock import patch

import anyio
import httpx2

from support.patience import PATIENCE_S


class Transport:
    """Sends over blocking sockets, which takes half the time of the connection pool of httpx2."""

    def __init__(self, server):
        self._server = server
        self._idle = []
        self._reads_left_count = 0
        self._interrupt = None

    def install(self):
        return patch.object(httpx2.AsyncHTTPTransport, "handle_async_request", self._send)

    def disconnect(self):
        while self._idle:
            self._idle.pop().close()

    @contextmanager
    def interrupting(self, reads_count, act):
        """Call `act` after a number of reads, unless the client has written by then."""
        raft = self._server.node.raft
        index = raft.last_log_index

        def interrupt():
            if raft.last_log_index == index:
                act()

        self._reads_left_count, self._interrupt = reads_count, interrupt
        try:
            yield
        finally:
            self._reads_left_count = 0

    async def _send(self, request):
        await request.aread()
        response = self._exchange(request)
        if self._reads_left_count and request.method == "GET" and "accessToken" in request.headers:
            self._reads_left_count -= 1
            if not self._reads_left_count:
                await anyio.to_thread.run_sync(self._interrupt)
        return response

    def _exchange(self, request):
        try:
            connection = self._idle.pop()
        except IndexError:
            connection = HTTPConnection(self._server.address, timeout=PATIENCE_S)
        try:
            connection.request(request.method, request.url.raw_path.decode(), request.content or None, request.headers)
            answer = connection.getresponse()
            return httpx2.Response(answer.status, headers=answer.getheaders(), stream=httpx2.ByteStream(answer.read()))
        finally:
            self._idle.append(connection)
