"""Promised times hold only on an idle machine, so `make pauses-bench` checks them and the tests do not."""

import os

from support.patience import PATIENCE_S

SLACK_S = 0.0 if os.environ.get("NACOS_TEST_BOUNDS") == "promised" else PATIENCE_S
"""Added to each promised time. In a test, only a client that never recovers exceeds the sum."""
