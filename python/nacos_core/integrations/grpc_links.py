"""Tells whether a blocking channel of gRPC is connected, which the channel itself only reports to subscribers."""

import socket
import threading
import weakref
from typing import Final

import grpc

from nacos_core.client.choice import Address
from nacos_core.system.clock import monotonic_seconds

_PROBE_SECONDS: Final = 1.0
"""A probe is trusted for this long. One for each call would use up the ports of a busy caller."""
_RETIRED_SECONDS: Final = 0.5


class _Subscriber:
    """The state of a channel, which a thread of gRPC reports.

    With its last reference, a channel waits for that thread: for 200 ms, and for ever if the interpreter is ending. So
    that reference always belongs to a daemon thread: first to gRPC's, through this object, and then to a timer.
    """

    def __init__(self, channel: grpc.Channel) -> None:
        self._channel = channel
        self.changed = threading.Condition()
        self.state: grpc.ChannelConnectivity | None = None
        self.has_ended = False

    def __call__(self, state: grpc.ChannelConnectivity) -> None:
        with self.changed:
            self.has_ended = state is grpc.ChannelConnectivity.IDLE and self.state is not None
            self.state = state
            self.changed.notify_all()

    def retire(self) -> None:
        timer = threading.Timer(_RETIRED_SECONDS, lambda: self)
        timer.daemon = True
        timer.start()
        self._channel.unsubscribe(self)

    def is_settled(self) -> bool:
        is_connecting = self.state in (None, grpc.ChannelConnectivity.IDLE, grpc.ChannelConnectivity.CONNECTING)
        return self.has_ended or not is_connecting


class WatchedLink:
    """A channel to one instance, until its connection ends. gRPC would take up to 200 ms to begin another one."""

    def __init__(self, channel: grpc.Channel) -> None:
        self.channel, self._subscriber = channel, _Subscriber(channel)
        channel.subscribe(self._subscriber, try_to_connect=True)
        self._retirement = weakref.finalize(self, self._subscriber.retire)
        self._retirement.atexit = False

    def close(self) -> None:
        """Cancel its calls, and wait for the end of the subscription."""
        self._retirement.detach()
        self.channel.close()

    @property
    def is_spent(self) -> bool:
        """Return whether the next call needs a new link."""
        return self._subscriber.has_ended

    def connect(self, timeout_seconds: float) -> bool:
        """Wait for the connection. Return False if there is none."""
        subscriber = self._subscriber
        with subscriber.changed:
            subscriber.changed.wait_for(subscriber.is_settled, timeout_seconds)
            subscriber.has_ended = subscriber.state is grpc.ChannelConnectivity.IDLE
            return subscriber.state is grpc.ChannelConnectivity.READY


class ProbedLink:
    """The same without a thread. Under gevent that would be a greenlet that never yields, and uWSGI forks beside it."""

    is_spent = False

    def __init__(self, channel: grpc.Channel, address: Address) -> None:
        self.channel, self._address, self._trusted_until = channel, address, 0.0

    def close(self) -> None:
        """Cancel its calls."""
        self.channel.close()

    def connect(self, timeout_seconds: float) -> bool:
        """Return whether the instance accepts a TCP connection."""
        if monotonic_seconds() >= self._trusted_until:
            try:
                socket.create_connection(self._address, timeout_seconds).close()
            except OSError, UnicodeError:
                return False
            self._trusted_until = monotonic_seconds() + _PROBE_SECONDS
        return True
