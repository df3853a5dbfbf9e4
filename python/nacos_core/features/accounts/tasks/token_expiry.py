"""Ends expired access tokens, old passwords and logins of external users, on each node for its own connections."""

from typing import Final

import trio

from nacos_core.features.accounts.state import Accounts
from nacos_core.system.clock import WallClock

ACCESS_TOKEN_EXPIRY_SECONDS: Final = 1.0
"""Interval for detecting expired access tokens, whose connections then get no more pushes."""


async def run_token_expiry(*, accounts: Accounts, wall_clock: WallClock) -> None:
    """Run until cancelled."""
    while True:
        await trio.sleep(ACCESS_TOKEN_EXPIRY_SECONDS)
        accounts.tokens.end_expired(wall_clock())
        accounts.external.end_expired(wall_clock())
        if any(each.until_ms <= wall_clock() for each in accounts.old_passwords.values()):
            accounts.cut_off_ended(wall_clock())  # also while no leader can write the end to the log
