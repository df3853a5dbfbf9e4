"""Pipelines that apply sets of changes and take them back, and the guarantees of docs/reference/git.md.

The configurations are accounts, and each apply moves an amount between two of them. So a partial apply changes their
sum, and so does an apply that overwrites a change which its pipeline has not read.
"""

from functools import partial
from typing import Final, NamedTuple

import msgspec
import trio

from simulation.changes.journal import Journal
from simulation.changes.users import GROUP, User
from simulation.invariants import Violation
from simulation.nodes.http import ABSENT
from simulation.nodes.machine import Process

ACCOUNTS: Final = ("account0", "account1", "account2")
TOTAL: Final = 5
"""It is small, so that accounts often become empty. An empty account is removed."""
APPLY_PATH: Final = "/nacos/v3/admin/cs/apply"
VERSION_PATH: Final = "/nacos/v3/console/cs/config/version"
PAUSE_SECONDS: Final = 0.3
PLAN_SECONDS_MAX: Final = 0.3
"""Time between reading the accounts and applying the changes."""
UNDO_SHARE: Final = 0.2


class Account(NamedTuple):
    """A configuration as a pipeline has read it."""

    data_id: str
    balance: int = 0
    revision: str = ""


class Applies:
    """The pipelines."""

    def __init__(self, journal: Journal, users: list[User]) -> None:
        self.applied_count = 0
        self._journal = journal
        self._users = users
        self._latest_id = ""
        self._refused: list[str] = []
        """The contents of refused applies."""

    async def prepare(self) -> None:
        """Create the first account."""
        first = {"dataId": ACCOUNTS[0], "revision": "", "content": f"{TOTAL} at the start"}
        await self._users[0].insist("POST", APPLY_PATH, msgspec.json.encode({"publish": [first]}).decode())

    async def run(self, until: trio.Event) -> None:
        """Let all pipelines work."""
        async with trio.open_nursery() as nursery:
            for user in self._users:
                nursery.start_soon(user.work, partial(self._act, user), PAUSE_SECONDS, until)

    def check_member(self, process: Process) -> None:
        """Check the accounts of a member that has just applied entries or restored a snapshot."""
        configs = process.node.hub.configs
        views = filter(None, (configs.get("public", GROUP, data_id) for data_id in ACCOUNTS))
        contents = [view.content.decode() for view in views]
        if contents and sum(map(_read_balance, contents)) != TOTAL:
            raise Violation("Applies Are Atomic", f"the accounts of {process.node_id} do not add up: {contents}")

    def check(self) -> None:
        """Check that no refused apply has taken effect later."""
        if published := [content for content in self._refused if self._journal.publications[content]]:
            raise Violation("Refused Is Not Done", f"a refused apply has published {published[0]!r}")

    async def _act(self, user: User) -> None:
        if self._latest_id and user.rng.random() < UNDO_SHARE:
            await user.send("POST", "/nacos/v3/admin/change/undo", id=self._latest_id)
            return
        one, other = [await _read_account(user, data_id) for data_id in user.rng.sample(ACCOUNTS, 2)]
        if one is None or other is None or not (one.balance or other.balance):
            return
        source, target = (one, other) if one.balance else (other, one)
        amount = user.rng.randint(1, source.balance)
        await trio.sleep(user.rng.random() * PLAN_SECONDS_MAX)
        await self._apply(user, {source: source.balance - amount, target: target.balance + amount})

    async def _apply(self, user: User, balances: dict[Account, int]) -> None:
        publish: list[dict[str, str]] = []
        remove: list[dict[str, str]] = []
        for account, balance in balances.items():
            read = {"dataId": account.data_id, "revision": account.revision}
            if balance:
                publish.append(read | {"content": f"{balance} by change {user.new_content()}"})
            else:
                remove.append(read)
        contents = [each["content"] for each in publish]
        body = msgspec.json.encode({"publish": publish, "remove": remove}).decode()
        answer = await user.send("POST", APPLY_PATH, body)
        if answer.is_refused:
            self._refused += contents
        elif answer.is_done:
            self._latest_id = answer.data["changeId"]
            self.applied_count += 1
            if not all(self._journal.publications[content] for content in contents):
                raise Violation("Acknowledged Stays", f"apply {self._latest_id} has not published {contents}")


async def _read_account(user: User, data_id: str) -> Account | None:
    answer = await user.send("GET", VERSION_PATH, groupName=GROUP, dataId=data_id)
    if answer.is_done:
        return Account(data_id, _read_balance(answer.data["content"]), answer.data["revision"])
    return Account(data_id) if answer.status == ABSENT else None


def _read_balance(content: str) -> int:
    return int(content.split()[0])
