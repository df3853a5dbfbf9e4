"""An author and racing reviewers in a namespace that becomes protected, and the promises of reference/review.md."""

import re
from functools import partial
from typing import Any, Final, NamedTuple

import trio

from simulation.changes.journal import Journal, JournalEvent
from simulation.changes.users import CONFIG_PATH, GROUP, User
from simulation.invariants import Violation
from simulation.node import EPOCH_MS

PROTECTED: Final = "prod"
KEYS: Final = ("first", "second", "third")
CLOSED: Final = ("applied", "rejected", "withdrawn")
REQUEST_PATH: Final = "/nacos/v3/admin/review/request"
PAUSE_SECONDS: Final = 0.3
READ_SECONDS_MAX: Final = 0.5
"""Time between showing a request and deciding it. Others change or decide the request meanwhile."""
UNPROTECTED_SECONDS_MAX: Final = 2.0
SCHEDULED_SHARE: Final = 0.3
REJECTED_SHARE: Final = 0.3
LATE_SHARE: Final = 0.3
"""Probability that a reviewer also considers requests that others have decided."""
SCHEDULE_SECONDS: Final = 90.0
"""Time for scheduled requests to run. Clocks that have jumped back delay them."""
PAGE_SIZE: Final = 20

APPROVED_ONLY: Final = "Only Approved Changes"
DECIDED_ONCE: Final = "Decided Once"


class Difference(NamedTuple):
    """The contents of one configuration, as a request shows them."""

    before: str
    after: str


class Reviews:
    """The people who change the protected namespace. The checks use only what they have seen and sent."""

    def __init__(self, journal: Journal, administrator: User, author: User, reviewers: list[User]) -> None:
        self.closed: dict[int, str] = {}
        """The state of each request that any answer has shown as closed."""
        self._journal = journal
        self._administrator = administrator
        self._author = author
        self._reviewers = reviewers
        self._is_protected = False
        self._unprotected: set[str] = set()
        """Contents that were sent directly before the protection was acknowledged."""
        self._approved_revisions: set[tuple[int, int]] = set()
        """Ids and revisions for which a reviewer has sent an approval, whatever its result."""
        self._approved_bases: dict[str, set[str]] = {}
        """For each content of those revisions, the contents that it was shown to replace."""
        self._acknowledged: set[tuple[int, int]] = set()
        self._latest_id = 0

    async def prepare(self) -> None:
        """Create the namespace."""
        path = "/nacos/v3/admin/core/namespace"
        await self._administrator.insist("POST", path, namespaceId=PROTECTED, namespaceName=PROTECTED)

    async def run(self, until: trio.Event) -> None:
        """Let all people work."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._protect)
            nursery.start_soon(self._author.work, self._write, PAUSE_SECONDS, until)
            nursery.start_soon(self._author.work, self._evade_review, 2 * PAUSE_SECONDS, until)
            for user in self._reviewers:
                nursery.start_soon(user.work, partial(self._review, user), PAUSE_SECONDS, until)

    def on_change(self, change: JournalEvent) -> None:
        """Check a change that the first member has just applied."""
        if change.namespace != PROTECTED or change.after in self._unprotected:
            return
        if change.after not in self._approved_bases:
            raise Violation(APPROVED_ONLY, f"no second person has approved {change}")
        if change.before not in (bases := self._approved_bases[change.after]):
            raise Violation("Bases Hold", f"{change} was approved as a change of {sorted(bases)}")

    async def check(self) -> None:
        """Compare the requests with the changes, after the faults."""
        end = trio.current_time() + SCHEDULE_SECONDS
        while waiting := await self._list_all("scheduled"):
            if trio.current_time() >= end:
                raise Violation("Scheduled Requests Run", f"{SCHEDULE_SECONDS:g} s after the faults: {waiting[0]}")
            await trio.sleep(1.0)
        for request in await self._list_all("all"):
            id, is_applied = request["id"], request["state"] == "applied"
            if self.closed.get(id, request["state"]) != request["state"]:
                raise Violation(DECIDED_ONCE, f"request {id} was {self.closed[id]}, and is now {request}")
            self._note(request)
            if is_applied and (id, request["revision"]) not in self._approved_revisions:
                raise Violation(APPROVED_ONLY, f"no second person has approved this revision: {request}")
            for each in _read_differences(await self._administrator.insist("GET", REQUEST_PATH, id=id)):
                if (count := self._journal.publications[each.after]) != int(is_applied):
                    raise Violation("Requests Are Atomic", f"{each} was published {count} times for {request}")

    # --- people

    async def _protect(self) -> None:
        user, path = self._administrator, "/nacos/v3/admin/review/protection"
        while not self._is_protected:
            await trio.sleep(user.rng.random() * UNPROTECTED_SECONDS_MAX)
            self._is_protected = (await user.send("PUT", path, namespaceId=PROTECTED)).is_done

    async def _write(self) -> None:
        user, id = self._author, self._latest_id
        (action,) = user.rng.choices(("open", "add", "renew", "withdraw"), (5, 6, 1, 1))
        if action == "open" or not id or id in self.closed:
            await self._open()
        elif action == "add":
            await user.send("POST", CONFIG_PATH, **self._new_change(), review="open", reviewId=id)
        elif action == "renew":
            await user.send("PUT", REQUEST_PATH, id=id, renew="true")
        elif (answer := await user.send("POST", f"{REQUEST_PATH}/withdraw", id=id)).is_done:
            self._note(answer.data)

    async def _open(self) -> None:
        user, fields = self._author, self._new_change()
        if user.rng.random() < SCHEDULED_SHARE:
            fields["reviewAt"] = str(EPOCH_MS + int((trio.current_time() + user.rng.uniform(0.5, 3)) * 1000))
        answer = await user.send("POST", CONFIG_PATH, **fields, review="open", changeMessage="it is needed")
        if answer.is_done:
            self._latest_id = answer.data["id"]

    async def _evade_review(self) -> None:
        """Let the author approve a request of their own, or write directly."""
        user, fields = self._author, self._new_change()
        if self._is_protected and user.rng.random() < 0.5:
            if (shown := await user.send("GET", REQUEST_PATH, id=self._latest_id)).is_done:
                request = shown.data["request"]
                await user.send("POST", f"{REQUEST_PATH}/approve", id=request["id"], revision=request["revision"])
            return
        if not self._is_protected:
            self._unprotected.add(fields["content"])
        await user.send("POST", CONFIG_PATH, **fields)

    async def _review(self, user: User) -> None:
        state = "all" if user.rng.random() < LATE_SHARE else "open"
        listed = await user.send("GET", f"{REQUEST_PATH}/list", state=state, pageSize=2)
        if not listed.is_done or not listed.data["pageItems"]:
            return
        shown = await user.send("GET", REQUEST_PATH, id=user.rng.choice(listed.data["pageItems"])["id"])
        if not shown.is_done:
            return
        await trio.sleep(user.rng.random() * READ_SECONDS_MAX)
        if user.rng.random() >= REJECTED_SHARE:
            await self._approve(user, shown.data)
        elif (answer := await user.send("POST", f"{REQUEST_PATH}/reject", id=shown.data["request"]["id"])).is_done:
            self._note(answer.data)

    async def _approve(self, user: User, shown: Any) -> None:
        id, revision = shown["request"]["id"], shown["request"]["revision"]
        self._approved_revisions.add((id, revision))
        for each in _read_differences(shown):
            self._approved_bases.setdefault(each.after, set()).add(each.before)
        answer = await user.send("POST", f"{REQUEST_PATH}/approve", id=id, revision=revision)
        if not answer.is_done:
            return
        if (id, revision) in self._acknowledged:
            raise Violation(DECIDED_ONCE, f"revision {revision} of request {id} was approved twice")
        self._acknowledged.add((id, revision))
        self._note(answer.data)

    # --- helpers

    def _new_change(self) -> dict[str, str]:
        data_id, content = self._author.rng.choice(KEYS), self._author.new_content()
        return {"namespaceId": PROTECTED, "groupName": GROUP, "dataId": data_id, "content": content}

    def _note(self, request: Any) -> None:
        """Remember the state of a closed request. It must never change."""
        id, state = request["id"], request["state"]
        if state in CLOSED and self.closed.setdefault(id, state) != state:
            raise Violation(DECIDED_ONCE, f"request {id} was both {self.closed[id]} and {state}")

    async def _list_all(self, state: str) -> list[Any]:
        found: list[Any] = []
        while True:
            paging = {"pageNo": str(len(found) // PAGE_SIZE + 1), "pageSize": str(PAGE_SIZE)}
            page = await self._administrator.insist("GET", f"{REQUEST_PATH}/list", **paging, state=state)
            found += page["pageItems"]
            if len(page["pageItems"]) < PAGE_SIZE:
                return found


def _read_differences(shown: Any) -> list[Difference]:
    """Return the differences of a shown request. Each content is one number."""
    differences = []
    for change in shown["changes"]:
        lines = dict(re.findall(r"^([-+])(\d+)$", change["difference"], re.MULTILINE))
        differences.append(Difference(lines.get("-", ""), lines["+"]))
    return differences
