"""The server and the users of the tests of values."""

from features.values.wire.conftest import admin, server, team

__all__ = ["admin", "server", "team"]
