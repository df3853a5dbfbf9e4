"""An operator of rollouts, the applications that listen, and the promises of docs/reference/rollouts.md."""

from contextlib import suppress
from typing import Any, Final

import trio

from nacos_core.errors import NacosCoreError
from simulation.changes.journal import Journal, JournalEvent
from simulation.changes.users import CONFIG_PATH, GROUP, User
from simulation.invariants import Violation
from simulation.nodes.applications import open_application
from simulation.nodes.cluster import NodesCluster
from simulation.nodes.recovery import Recovery

DATA_ID: Final = "rolled"
KEY: Final = {"groupName": GROUP, "dataId": DATA_ID}
ROLLOUT_PATH: Final = "/nacos/v3/admin/cs/rollout"
ADDRESSES: Final = tuple(f"10.3.0.{number}" for number in range(1, 5))
FIRST_STEP_PERCENT: Final = 50
HARMFUL: Final = "harmful"
"""An application that gets a content with this word exits, and starts again."""
HARMFUL_SHARE: Final = 0.2
RESTART_SECONDS: Final = 1.0
PAUSE_SECONDS: Final = 0.7
PAUSED_SECONDS: Final = 3.0
"""Duration of a pause by the operator. It is longer than a step."""
POLL_SECONDS: Final = 0.5
END_SECONDS: Final = 150.0
"""Time for a rollout to end after the faults. It may wait twice for 30 s for a member, and repeat its steps."""
CURRENT_SECONDS: Final = 40.0
"""Time for an application to notice a connection that has ended in silence, and to read at another member."""

END: Final = "Rollouts End"
ONE_VERSION: Final = "One Version Remains"


class Applications:
    """Programs that watch the configuration with the client of this package."""

    def __init__(self, cluster: NodesCluster) -> None:
        self.received: dict[str, list[str]] = {ip: [""] for ip in ADDRESSES}
        """The contents that each application has received, in their order."""
        self._cluster = cluster

    async def run(self, ip: str) -> None:
        """Run one application until cancelled. It restarts if all servers that it knows are gone."""
        rng = self._cluster.timeline.rng(f"servers of {ip}")
        while True:
            names = self._find_names()
            rng.shuffle(names)
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._watch, ip, names, nursery.cancel_scope)
                while set(names) & set(self._find_names()):  # noqa: ASYNC110 - machines announce nothing
                    await trio.sleep(RESTART_SECONDS)
                nursery.cancel_scope.cancel()
            await trio.sleep(RESTART_SECONDS)

    def _find_names(self) -> list[str]:
        return [host.host_name for host in self._cluster.hosts.values()]

    async def _watch(self, ip: str, names: list[str], life: trio.CancelScope) -> None:
        with suppress(NacosCoreError):
            async with (
                open_application(self._cluster.links, ip, names) as client,
                client.config.watch(DATA_ID) as configs,
            ):
                async for config in configs:
                    self.received[ip].append("" if config is None else config.text)
                    if HARMFUL in self.received[ip][-1]:
                        break
        life.cancel()


class Rollouts:
    """The operator. The message of each rollout is its content."""

    def __init__(self, journal: Journal, cluster: NodesCluster, operator: User) -> None:
        self.ended: dict[int, str] = {}
        """The state of each ended rollout, once ``check`` has run."""
        self.applications = Applications(cluster)
        self._journal = journal
        self._cluster = cluster
        self._user = operator
        self._formal = ""
        self._bases: dict[str, str] = {}
        """For the content of each rollout, the formal version at its start."""
        self._aborted_ids: set[int] = set()
        self._unsure_ids: set[int] = set()
        """Rollouts that a request with an unknown outcome may continue at any time."""

    async def publish(self) -> None:
        """Publish a new formal version, while there are no faults."""
        await self._user.insist("POST", CONFIG_PATH, **KEY, content=self._user.new_content())

    async def run(self, until: trio.Event) -> None:
        """Let the operator work."""
        await self._user.work(self._act, PAUSE_SECONDS, until)

    def on_change(self, change: JournalEvent) -> None:
        """Check a change that the first member has just applied."""
        if change.data_id != DATA_ID:
            return
        if change.is_gray:
            self._bases.setdefault(change.after, self._formal)
            return
        self._formal = change.after
        if self._bases.get(change.after, change.before) != change.before:
            raise Violation("Other Changes Win", f"a rollout has replaced a later publication: {change}")

    async def check(self) -> None:
        """End the active rollout after the faults. Then make a harmless, an overtaken and a harmful rollout."""
        await self._follow(as_person="continue")
        await self._check_one_version()
        end = trio.current_time() + END_SECONDS
        # Lost connections still count as listeners for a while, and their end can take a rollout back.
        while (rollout := await self._roll_out(self._user.new_content()))["state"] != "finished":
            if trio.current_time() >= end:
                raise Violation(END, f"no harmless rollout finishes by itself: {rollout}")
        await self._overtake()
        await self._check_one_version()
        await self._check_harmful()
        await self._check_one_version()
        for rollout in await self._list():
            self._check_ended(rollout)

    # --- during the faults

    async def _act(self) -> None:
        user = self._user
        listed = await user.send("GET", f"{ROLLOUT_PATH}/list", **KEY)
        if not listed.is_done:
            return
        if not listed.data or listed.data[0]["endTime"]:
            content = user.new_content() + (f" {HARMFUL}" if user.rng.random() < HARMFUL_SHARE else "")
            await user.send("POST", ROLLOUT_PATH, **_new_rollout(content))
            return
        id, is_running = listed.data[0]["id"], listed.data[0]["state"] == "running"
        (action,) = user.rng.choices(("watch", "pause", "abort", "publish"), (12, 2, 1, 1))
        if action == "pause":
            await self._pause(id)
        elif action == "abort":
            if (await user.send("POST", f"{ROLLOUT_PATH}/abort", **KEY, id=id)).is_done:
                self._aborted_ids.add(id)
        elif action == "publish":
            await user.send("POST", CONFIG_PATH, **KEY, content=user.new_content())
        elif not is_running:
            await self._continue(id)

    async def _pause(self, id: int) -> None:
        paused = await self._user.send("POST", f"{ROLLOUT_PATH}/pause", **KEY, id=id)
        if not paused.is_done or id in self._unsure_ids:
            return
        await trio.sleep(PAUSED_SECONDS)
        listed = await self._user.send("GET", f"{ROLLOUT_PATH}/list", **KEY)
        if listed.is_done and listed.data and (now := listed.data[0])["id"] == id:
            has_gone_on = now["step"] > paused.data["step"] or now["state"] == "finished"
            if has_gone_on:
                raise Violation("Pauses Hold", f"a rollout was paused in step {paused.data['step']}, and is now {now}")
        await self._continue(id)

    async def _continue(self, id: int) -> None:
        answer = await self._user.send("POST", f"{ROLLOUT_PATH}/continue", **KEY, id=id)
        if not (answer.is_done or answer.is_refused):
            self._unsure_ids.add(id)

    # --- after the faults

    async def _list(self) -> list[Any]:
        return list(await self._user.insist("GET", f"{ROLLOUT_PATH}/list", **KEY))

    async def _follow(self, *, as_person: str) -> Any:
        """Return the latest rollout once it has ended. ``as_person`` is the action whenever it waits for a person."""
        end = trio.current_time() + END_SECONDS
        while (listed := await self._list()) and not listed[0]["endTime"]:
            if trio.current_time() >= end:
                raise Violation(END, f"not ended within {END_SECONDS:g} s without faults: {listed[0]}")
            if listed[0]["state"] != "running":
                await self._user.send("POST", f"{ROLLOUT_PATH}/{as_person}", **KEY, id=listed[0]["id"])
            await trio.sleep(POLL_SECONDS)
        return listed[0] if listed else None

    async def _roll_out(self, content: str) -> Any:
        await self._user.insist("POST", ROLLOUT_PATH, **_new_rollout(content))
        return await self._follow(as_person="abort")

    async def _overtake(self) -> None:
        """Publish another content during a rollout. ``on_change`` checks that it stays."""
        await self._user.insist("POST", ROLLOUT_PATH, **_new_rollout(self._user.new_content()))
        await self.publish()
        await self._follow(as_person="abort")

    async def _check_harmful(self) -> None:
        content = f"{self._user.new_content()} {HARMFUL}"
        rollout = await self._roll_out(content)
        harmed = [ip for ip, contents in self.applications.received.items() if content in contents]
        if rollout["state"] != "taken-back" or len(harmed) > len(ADDRESSES) * FIRST_STEP_PERCENT / 100:
            raise Violation("Harm Is Taken Back", f"{', '.join(harmed)} have exited, and the rollout is {rollout}")

    async def _check_one_version(self) -> None:
        if HARMFUL in self._formal:  # a person has allowed it without evidence
            await self.publish()

        def has_no_release() -> bool:
            return not any(each.node.hub.configs.grays("public", GROUP, DATA_ID) for each in self._cluster.members())

        def are_current() -> bool:
            return all(contents[-1] == self._formal for contents in self.applications.received.values())

        recovery = Recovery(self._cluster)
        await recovery.wait("no gray release of an ended rollout", CURRENT_SECONDS, has_no_release, ONE_VERSION)
        await recovery.wait("all applications with the formal version", CURRENT_SECONDS, are_current, ONE_VERSION)

    def _check_ended(self, rollout: Any) -> None:
        id, state = rollout["id"], rollout["state"]
        self.ended[id] = state
        count = self._journal.publications[rollout["message"]]
        if count != int(state == "finished") or (id in self._aborted_ids and state != "aborted"):
            raise Violation("Only Finished Rollouts Publish", f"the content was published {count} times: {rollout}")


def _new_rollout(content: str) -> dict[str, str]:
    return {**KEY, "content": content, "changeMessage": content, "steps": str(FIRST_STEP_PERCENT), "pauseSeconds": "1"}
