"""Carries the HTTP requests of the clients. It can let a colleague act between two of them."""

from collections import defaultdict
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
        self._idle = defaultdict(list)
        self._reads_left_count = 0
        self._interrupt = None

    def install(self):
        return patch.object(httpx2.AsyncHTTPTransport, "handle_async_request", self._send)

    def disconnect(self):
        while self._idle:
            for connection in self._idle.popitem()[1]:
                connection.close()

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
        has_read = request.method == "GET" and "accessToken" in request.headers and response.status_code != 503
        if self._reads_left_count and has_read:
            self._reads_left_count -= 1
            if not self._reads_left_count:
                await anyio.to_thread.run_sync(self._interrupt)
        return response

    def _exchange(self, request):
        idle = self._idle[request.url.port]
        connection = idle.pop() if idle else HTTPConnection(request.url.host, request.url.port, timeout=PATIENCE_S)
        try:
            connection.request(request.method, request.url.raw_path.decode(), request.content or None, request.headers)
            answer = connection.getresponse()
            return httpx2.Response(answer.status, headers=answer.getheaders(), stream=httpx2.ByteStream(answer.read()))
        except TimeoutError as error:
            connection.close()
            raise httpx2.ReadTimeout(str(error)) from None
        finally:
            idle.append(connection)
