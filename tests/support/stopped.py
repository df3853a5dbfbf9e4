"""Servers and clusters of `nacos_core.testing` whose time only the test moves."""

from functools import partial

import nacos_core.testing

server = partial(nacos_core.testing.server, stopped_clock=True)
cluster = partial(nacos_core.testing.cluster, stopped_clock=True)
