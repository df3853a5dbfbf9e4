"""Ends access tokens and logins of external users that have expired, on each node for its own connections."""

from typing import TYPE_CHECKING

import trio

from nacos_core import limits

if TYPE_CHECKING:
    from nacos_core.features.accounts.state import Accounts
    from nacos_core.system.clock import WallClock


async def run_token_expiry(*, accounts: "Accounts", wall_clock: "WallClock") -> None:
    """Run until cancelled."""
    while True:
        await trio.sleep(limits.ACCESS_TOKEN_EXPIRY_SECONDS)
        accounts.tokens.end_expired(wall_clock())
        accounts.external.end_expired(wall_clock())
