"""A story in which every replicated command occurs, and changes something unless a comment says otherwise."""

from collections.abc import Iterator

import msgspec
from msgspec.structs import replace

from nacos_core import _core
from nacos_core.common.shares import Share
from nacos_core.domain.rollouts.checks import Checks
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.features.access import commands as access
from nacos_core.features.accounts import commands as accounts
from nacos_core.features.accounts import exposure
from nacos_core.features.accounts.passwords import fingerprint
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.ai.state import Resource, Resources, ResourceVersion
from nacos_core.features.changes.review.commands.authoring import (
    ReviseRequest,
    SaveRequest,
    SaveResourceRequest,
    ScheduleRequest,
)
from nacos_core.features.changes.review.commands.checked import Checked, Unchanged
from nacos_core.features.changes.review.commands.decisions import (
    ApproveRequest,
    ForgetRequests,
    RejectRequest,
    RunCheckedRequest,
    RunDueRequest,
    WithdrawRequest,
)
from nacos_core.features.changes.review.commands.following import RebaseRequest
from nacos_core.features.changes.review.commands.guarded import Guarded
from nacos_core.features.changes.review.commands.protections import (
    Override,
    Permit,
    Protect,
    ProtectWithAi,
    Unprotect,
    UnprotectAndAnnounce,
)
from nacos_core.features.changes.review.revisions import Revisions
from nacos_core.features.changes.review.state import Keyed, Reviews
from nacos_core.features.changes.rollouts import commands as rollouts
from nacos_core.features.changes.rollouts.evidence import Evidence
from nacos_core.features.changes.rollouts.state import Baseline, Rollouts, Tally
from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.cluster.clocks.commands import ShiftTime
from nacos_core.features.cluster.memory.commands import ForgetPast
from nacos_core.features.cluster.replicas.commands import FinishUpgrade
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyChanges, ApplyWithValues, ConfigChange, UndoChange, revision_of
from nacos_core.features.config.folders import ApplyFolder, ConfirmFolder
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, PublishGrayTemplate, RemoveGray
from nacos_core.features.config.quota_commands import SetConfigQuota, SetQuotaDefaults
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.locks import commands as locks
from nacos_core.features.locks.model import Claimant, Link
from nacos_core.features.namespaces import commands as namespaces
from nacos_core.features.naming import commands as naming
from nacos_core.features.naming import instance_log
from nacos_core.features.naming.changes import CreateService, InstanceName, Selector, write_change
from nacos_core.features.naming.conditions import Condition, DismissService, NoteConditions
from nacos_core.features.naming.nearest import SetNearest
from nacos_core.features.naming.shares import SetShare
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values
from nacos_core.features.webhooks import commands as webhooks
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Progress, Target, Webhooks
from nacos_core.node.features import make_state_machine
from nacos_core.old_data.bulk_writes import NoteBulkWrite
from nacos_core.replication.applied_requests import RequestId
from nacos_core.replication.commands import Command, StoredOutcome, encode, md5
from nacos_core.replication.state_machine import StateMachine
from nacos_core.results.keys import KeyEdit

SERVICE = ("dev", "G", "shop")
INSTANCE = b'{"ip":"10.0.0.1","port":80,"ephemeral":false}'
CREATION = naming.ChangeMetadata(*SERVICE, write_change(CreateService(False, 0.0, {}, Selector("none"))))


class Log:
    """An empty state. Each entry is one second later than the one before."""

    def __init__(self) -> None:
        hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self.state = make_state_machine(hub, lambda: 0)
        self.index = 0

    def apply(self, command: Command) -> StoredOutcome:
        self.index += 1
        return self.state.apply([(self.index, self.index * 1000, encode(command))])[0]


def publish(name: str, content: bytes = b"1") -> config.PublishConfig:
    return config.PublishConfig("dev", "G", name, content, "text")


def release(name: str, content: bytes = b"2") -> PublishGray:
    return PublishGray("dev", "G", name, RELEASE, 0, "percent", "0", content, "text")


def transact(*parts: Command) -> Transaction:
    publications = [each for each in parts if isinstance(each, config.PublishConfig)]
    return Transaction("dev", "G", "absent", "", publications, [it for it in parts if it not in publications])


def change_prompt(name: str, transaction: Transaction | None = None) -> ChangeResource:
    return ChangeResource("dev", "prompt", name, 0, Resource("dev", "prompt", name), "create", transaction)


def request(*commands: Command, at_ms: int | None = None) -> SaveRequest:
    return SaveRequest(0, "ann", "why", at_ms, False, list(map(encode, commands)))


def tell_story(state: StateMachine) -> Iterator[Command]:
    """Yield commands. The caller applies each to ``state`` before it takes the next."""
    for chapter in (_configs, _values, _registry, _accounts, _locks, _rollouts, _reviews, _webhooks):
        yield from chapter(state)
    yield namespaces.CreateNamespace("dev", "Development")
    yield namespaces.UpdateNamespace("dev", "Dev")
    yield namespaces.RemoveNamespace("dev")
    yield CREATION
    yield naming.RegisterPersistent(*SERVICE, INSTANCE)
    yield naming.DeregisterPersistent(*SERVICE, INSTANCE)
    yield naming.RegisterPersistent(*SERVICE, INSTANCE)
    yield instance_log.ChangeInstances("ann", "", [naming.DeregisterPersistent(*SERVICE, INSTANCE)])
    yield instance_log.RestoreInstances(
        "bob", "", 1, SERVICE, instance_log.read_edits(state[ChangeStore].find("instance-1").instances)
    )
    yield instance_log.NoteRemoval("ann", "", SERVICE, InstanceName("10.0.0.2", 80, "DEFAULT"))
    yield naming.SetSwitch("clientBeatInterval", "6000")
    yield SetNearest(("public", "DEFAULT_GROUP", "orders"), 1)
    yield SetShare(SERVICE, Share(10.0, {"version": "2"}), "ann")
    yield NoteConditions([(SERVICE, Condition(), Condition("down"))])
    yield DismissService(SERVICE, 1)
    yield ShiftTime(1)
    yield from _keyed_request(state)
    yield FinishUpgrade(3)  # only the entry around it changes something


def _configs(state: StateMachine) -> Iterator[Command]:
    configs, key = state.hub.configs, publish("a").key
    yield publish("a")
    yield publish("a", b"2")
    yield config.RollbackConfig(*key, configs.last_event_id)
    yield config.DescribeConfig(*key, "text", None)
    yield release("a")
    yield RemoveGray(*key, RELEASE)
    yield release("a")
    yield PromoteGray(*key, RELEASE)
    yield transact(publish("b"), config.RemoveConfig(*key), naming.RegisterPersistent("dev", "G", "b", INSTANCE))
    removal = ConfigChange(config.RemoveConfig("dev", "G", "b"), revision_of(configs.get("dev", "G", "b")))
    yield ApplyChanges([ConfigChange(publish("a"), ""), removal], new_namespaces=["new"])
    yield config.RemoveConfig(*key)
    yield NoteBulkWrite("removal", "ann", "", [(configs.last_event_id, configs.last_event_id)])
    yield UndoChange([ConfigChange(publish("undone"), "")], change_id="bulk-1")
    yield PartOf(publish("imported"), "action-1", "import", "ann")
    yield Guarded(edit := publish("edited"), (edit.key,), ())
    yield Checked(msgspec.Raw(encode(publish("checked"))), Revisions(""))
    yield Unchanged(RequestId("key", "attempt", is_whole=True, state="unchanged", names_change=False))
    yield ForgetPast([configs.last_event_id, configs.last_event_id - 1])
    yield config.TrimHistory(2**40, 0, 0, 100)
    yield SetQuotaDefaults(True, 1000, 100, 1000)
    yield SetConfigQuota("dev", "G", 50, None)


def _values(state: StateMachine) -> Iterator[Command]:
    key, template = ("dev", "G", "template"), b"${{ host }}"
    yield ApplyWithValues([], values=[ValueChange("dev", "host", "db1", False, (), 0)])
    yield config.PublishWithValues(*key, template, "text")
    yield PublishGrayTemplate(*key, "beta", 0, "percent", "0", template, "text")
    revision = state[Values].get("dev/host").current.revision
    yield ApplyWithValues([], values=[ValueChange("dev", "host", "db2", False, (), revision)])
    yield ApplyFolder([ConfigChange(config.PublishConfig("dev", "G", "from-folder", b"a", "text"), "")])
    yield ConfirmFolder([(key, revision_of(state.hub.configs.get(*key)))])


def _registry(state: StateMachine) -> Iterator[Command]:
    yield change_prompt("greeting", transact(publish("greeting")))
    revision = state[Resources].get(("dev", "prompt", "greeting")).revision
    yield ChangeResource("dev", "prompt", "greeting", revision, Resource("dev", "prompt", "hello"), "rename")


def _accounts(state: StateMachine) -> Iterator[Command]:
    yield exposure.PrepareAdministrator("nacos", "hash", bytes(32))
    yield exposure.NoteRun(True)
    yield exposure.ReplaceExposedKey(bytes(range(1, 33)), 2**42)
    yield accounts.SetAdministrator("nacos", "hash", bytes(32))
    yield accounts.CreateUser("ann", "hash")
    yield accounts.SetPassword("ann", "other hash")
    yield accounts.RenewHash("ann", f"$argon2id$hash {fingerprint('other hash')} seal")
    yield accounts.SetAdministratorPassword("nacos", "other hash", fingerprint("hash"), bytes(32))
    yield accounts.RotatePassword("ann", "third hash", fingerprint("other hash"), 2**42)
    yield accounts.RetirePassword("ann")
    yield accounts.RotateSigningKey(bytes(range(32)), 2**42)
    yield accounts.RetireSigningKey(2**42)
    yield accounts.BindRole("team", "ann")
    yield accounts.PermitRole("team", "dev:*:*", "r")
    yield accounts.ForbidRole("team", "dev:*:*", "r")
    yield accounts.AddToken("ci", "team", bytes(32), 2**40)
    yield accounts.RemoveToken("ci")
    yield accounts.AddToken("ci", "team", bytes(32), 2**40)
    yield accounts.UnbindRole("team", "")
    yield accounts.BindRole("team", "ann")
    yield accounts.LimitRole("team", "10.0.0.0/8")
    yield accounts.EndSession("ann", 9, b"digest")
    yield accounts.DisableUser("ann")
    yield accounts.EnableUser("ann")
    yield accounts.RemoveUser("ann")
    yield access.EnforceNamespace("shop")
    yield access.ReleaseNamespace("shop")


def _locks(state: StateMachine) -> Iterator[Command]:
    name, link = ("REENTRANT", "job"), Link("n1", 1, 1)
    ann, bob = Claimant("ann", "", "", link), Claimant("bob", "", "", link)
    yield locks.AcquireLock("a", 60_000)
    yield locks.ReleaseLock("a")
    yield locks.AcquireLock("a", 1)
    yield locks.ExpireLocks(10)
    yield locks.ClaimLock(name, ann, 60_000)
    yield locks.RenewLock(name, ann, 60_000)
    yield locks.ClaimLock(name, bob, 60_000, wait_ms=60_000)
    yield locks.CancelWait(name, bob)
    yield locks.ProlongLocks(600_000)
    yield locks.UnclaimLock(name, ann)
    yield locks.ClaimLock(name, ann, 60_000)
    yield locks.DisconnectLocks((link,), 0, 10)


def _rollouts(state: StateMachine) -> Iterator[Command]:
    key = release("c").key

    def survey() -> tuple:
        return key, 0, state[Rollouts].active[key].revision, Tally(), Tally()

    yield rollouts.StartRollout(release("c"), [100], 1, 0)
    yield rollouts.PauseRollout(key, 0, "ann")
    yield rollouts.ContinueRollout(key, 0, "ann")
    yield rollouts.AbortRollout(key, 0, "ann")
    yield rollouts.StartRollout(release("c"), [100], 1, 0)
    yield rollouts.BeginRound(*survey(), step=1, threshold=10_000, baseline=Baseline())
    yield rollouts.NoteRollout(*survey(), reason="a client is missing")
    yield rollouts.EndRollout(*survey(), ending="finished", reason="all are healthy")
    checks = Checks(url="http://monitor.invalid/a")
    yield rollouts.StartCheckedRollout(release("c", b"checked"), [100], 1, 0, checks)
    yield rollouts.DecideWithEvidence(rollouts.NoteRollout(*survey()), Evidence(checks, clients_count=1))
    yield rollouts.AbortRollout(key, 0, "ann")
    edits = [
        ConfigChange(publish("c", b"3"), revision_of(state.hub.configs.get(*key))),
        ConfigChange(publish("staged"), ""),
    ]
    changes = ApplyWithValues(edits, values=[ValueChange("dev", "token", "t0ken", True, (), 0)])
    yield rollouts.StartChangeRollout(changes, [100], 1, 0, Checks(), "why")
    yield rollouts.BeginRound(*survey(), step=1, threshold=10_000, baseline=Baseline())
    yield rollouts.EndRollout(*survey(), ending="finished", reason="all are healthy")


def _reviews(state: StateMachine) -> Iterator[Command]:
    reviews = state[Reviews]
    yield Protect("dev")
    yield Permit("ann", change_prompt("d", transact(publish("d"))))
    yield Permit("ann", accounts.AddToken("deploy", "", bytes(32), 2**40))
    yield Override("nacos", ApplyChanges([ConfigChange(publish("e"), "")]), "urgent")
    yield request(change_prompt("f", transact(publish("f"))))
    yield ReviseRequest(reviews.last_id, "ann", 1, "better", None, False, False)
    yield ApproveRequest(reviews.last_id, "bob", 2, "")
    yield request(publish("g"))
    yield RejectRequest(reviews.last_id, "bob", 1, "no")
    yield request(publish("g"))
    yield WithdrawRequest(reviews.last_id, "ann", 1, "")
    yield access.DisownRequests("bob")
    yield ForgetRequests([reviews.last_id])
    yield request(publish("g"))
    after_approval_ms = reviews.get(reviews.last_id).created_ms + 2500
    yield ReviseRequest(reviews.last_id, "ann", 1, "", after_approval_ms, False, False)
    yield ApproveRequest(reviews.last_id, "bob", 2, "")
    yield RunDueRequest(reviews.last_id)
    yield ProtectWithAi("dev")
    prompt = Resource(
        "dev", "prompt", "h", labels={"latest": "1"}, versions=(ResourceVersion("1", "online", files={}),)
    )
    change = ChangeResource(*prompt.key, 0, prompt, "create")
    yield SaveResourceRequest(0, "ann", "why", None, False, [encode(change)])
    yield ApproveRequest(reviews.last_id, "bob", 1, "")
    yield Unprotect("dev")
    at_ms = reviews.get(reviews.last_id).changed_ms + 2500
    yield ScheduleRequest(SaveRequest(0, "ann", "why", at_ms, True, [encode(publish("i"))]), [])
    yield RunCheckedRequest(reviews.last_id)
    yield Protect("dev")
    yield UnprotectAndAnnounce(Unprotect("dev"), "nacos")


def _keyed_request(state: StateMachine) -> Iterator[Command]:
    reviews, first = state[Reviews], publish("j")
    yield first
    yield request(replace(first, content=b"a: 2"))
    # The story has an earlier cluster version, whose requests forget their keys.
    reviews.store(replace(reviews.get(reviews.last_id), keyed=(Keyed(first.key, (KeyEdit("a", "2"),)),)))
    yield replace(first, content=b"b: 1")
    yield RebaseRequest(reviews.last_id, 1, first.key, md5(b"b: 1"), True, b"a: 2\nb: 1")


def _webhooks(state: StateMachine) -> Iterator[Command]:
    yield webhooks.AddTarget(Target("chat", "http://chat.invalid/a", "slack", "secret"))
    yield webhooks.ChangeTarget(Target("chat", "http://chat.invalid/b", "slack", ""), gets_differences=True)
    yield webhooks.Announce(Event("webhook.test", 1, "", "A test."))
    yield webhooks.ReportServices([SERVICE], [], [])
    yield webhooks.Advance("chat", Progress(state[Webhooks].progress["chat"].added_index, 1, 2**40))
    yield webhooks.RemoveTarget("chat")
