"""Every write that leaves the log is listed, and its comparison with the promoted site finds the conflicts."""

import msgspec
import pytest

from nacos_core import _core
from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.configuration import Configuration
from nacos_core.consensus.raft.eras import Divergence, Takeover
from nacos_core.features.accounts import commands as accounts
from nacos_core.features.cluster.clocks.commands import ShiftTime
from nacos_core.features.cluster.unmerged import lists as unmerged_list
from nacos_core.features.cluster.unmerged.comparison import Comparison, infer_revocations, is_shared
from nacos_core.features.cluster.unmerged.files import UNMERGED_FILE, Report, UnmergedFiles
from nacos_core.features.cluster.unmerged.lists import COMPACTED, DAMAGED, TOO_MANY, UNREADABLE, UnmergedList
from nacos_core.features.cluster.unmerged.search import Search
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyWithValues
from nacos_core.features.namespaces.commands import CreateNamespace, RemoveNamespace
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values
from nacos_core.node.features import FEATURES
from nacos_core.node.runtime import Runtime
from nacos_core.node.salvage import keep_unmerged
from nacos_core.replication.commands import Command, encode
from nacos_core.system.storage import MemoryFiles
from support.sample_commands import Log, publish, release, request, tell_story

UPKEEP = {
    "time.shift",
    "history.trim",
    "history.forget",
    "quota.defaults",
    "requests.forget",
    "lock.expire",
    "lock.prolong",
}
UPKEEP |= {"lock.disconnect", "webhook.advance", "webhook.announce", "webhook.services", "write.unchanged"}
KEY = ("dev", "G", "a")


class Site(Log):
    def __init__(self, *commands: Command) -> None:
        super().__init__()
        self.log = _core.Log.in_memory()
        self.data_ids: set[str] = set()
        for each in commands:
            self.write(each)

    def write(self, command: Command) -> None:
        self.apply(command)
        entry = entries.Entry("n1", 1, self.index, self.index, self.index * 1000, msgspec.Raw(encode(command)))
        self.log.append(1, [entries.encode(entry)])

    def compact(self) -> None:
        self.log.commit(self.index)
        self.log.save_snapshot(self.index, 1, b"state")
        self.log.compact(self.index)

    def search(self, fork_index: int) -> UnmergedList | None:
        search = Search(self.log, self.state, Divergence(fork_index, fork_index * 1000))
        list(search.run())
        return search.found

    def contents(self) -> dict[tuple[str, str], object]:
        """Return configurations, gray releases and values by kind and name, without the code under test."""
        configs = self.state.hub.configs
        found = {("value", f"dev:*:value/{each.name}"): each.current.text for each in self.state[Values]}
        self.data_ids.update(each.data_id for each in configs.events_before(configs.last_event_id + 1, 1000))
        for data_id in self.data_ids:
            key, name = ("dev", "G", data_id), f"dev:G:config/{data_id}"
            if view := configs.get(*key):
                found["config", name] = view.text, view.type, view.attributes()
            if grays := configs.grays(*key):
                found["gray", name] = [each.config.text for each in grays]
        return found


def assert_lists_contents(found: UnmergedList, before: dict, after: dict) -> None:
    changed = {each for each in before.keys() | after.keys() if before.get(each) != after.get(each)}
    assert changed <= {(each.action.partition(".")[0], each.object) for each in found.changes}
    for kind, name in changed & after.keys():
        if kind == "config":
            assert found.versions["dev", "G", name.partition("/")[2]].content == after[kind, name][0]
        elif kind == "value":
            assert found.values["dev", "", name.partition("/")[2]].text == after[kind, name]


@pytest.mark.parametrize("is_compacted", [False, True])
def test_every_command_is_kept_and_listed(is_compacted: bool) -> None:
    site, seen = Site(), set()
    for command in tell_story(site.state):
        before, tag = site.contents(), command.__struct_config__.tag
        site.write(command)
        if is_compacted:
            site.compact()
        found = site.search(site.index - 1)
        assert found is not None, f"{tag} would leave no backup"
        assert found.gaps == ((COMPACTED,) if is_compacted else ())
        assert is_compacted or bool(found.changes) == (tag not in UPKEEP), tag
        assert_lists_contents(found, before, site.contents())
        assert b"t0ken" not in encode(found.changes)
        seen.add(type(command))
    assert seen == {each for feature in FEATURES for each in feature.commands}


@pytest.mark.thorough
def test_later_commands_hide_no_earlier_change() -> None:
    site, befores, alone = Site(), [], []
    for command in tell_story(site.state):
        befores.append(site.contents())
        site.write(command)
        alone.append({each.object for each in site.search(site.index - 1).changes if each.action != "request.change"})
    for index, before in enumerate(befores):
        found = site.search(index)
        assert alone[index] <= {each.object for each in found.changes} | {"rollout"}, index
        assert_lists_contents(found, before, site.contents())
    assert site.search(site.index) is None


def value(text: str | None, base: int) -> Command:
    return ApplyWithValues([], values=[ValueChange("dev", "host", text, True, (), base)])


FIRST, OLD, NEW, REMOVAL = publish("a"), publish("a", b"old"), publish("a", b"new"), config.RemoveConfig(*KEY)
TEMPLATE, TRIM = config.PublishWithValues(*KEY, b"${{ host }}", "text"), config.TrimHistory(2**40, 0, 0, 100)
CASES = {
    "one side": ([FIRST], [OLD], [publish("b")], ["differs"]),
    "new": ([], [OLD], [], ["differs"]),
    "same": ([FIRST], [OLD], [publish("b"), OLD], ["equal"]),
    "both": ([FIRST], [OLD], [NEW], ["conflict"]),
    "promoted site first": ([FIRST], [FIRST, FIRST, OLD], [NEW], ["conflict"]),
    "there and back": ([FIRST], [OLD], [NEW, FIRST], ["conflict"]),
    "removed": ([FIRST], [OLD], [REMOVAL], ["conflict"]),
    "removed long ago": ([FIRST], [OLD], [REMOVAL, TRIM], ["conflict"]),
    "created and removed": ([], [OLD], [NEW, REMOVAL], ["conflict"]),
    "lost removal": ([FIRST], [REMOVAL], [], ["differs"]),
    "no history": ([FIRST], [OLD], [TRIM], ["differs"]),
    "long history": ([FIRST], [OLD, NEW] * 60, [], ["differs"]),
    "description": ([FIRST], [config.DescribeConfig(*KEY, "why", None)], [], ["differs"]),
    "type": ([FIRST], [config.PublishConfig(*KEY, b"1", "json")], [], ["differs"]),
    "old clock set back": ([ShiftTime(10**6), FIRST], [ShiftTime(0), OLD], [], ["differs"]),
    "old clock set ahead": ([FIRST], [OLD, ShiftTime(10**6)], [], ["differs"]),
    "new clock set back": ([ShiftTime(10**6), FIRST], [OLD], [ShiftTime(0), NEW], ["conflict"]),
    "gray": ([FIRST], [release("a")], [], ["differs"]),
    "unapproved": ([FIRST], [request(OLD)], [], []),
    "value": ([value("1", 0)], [value("2", 1)], [], ["differs"]),
    "value on both sides": ([value("1", 0)], [value("2", 1)], [value("3", 1)], ["conflict"]),
    "template with its value": ([], [value("1", 0), TEMPLATE], [], ["differs", "differs"]),
    "template without its value": ([value("1", 0)], [TEMPLATE], [value(None, 1)], ["conflict"]),
    "removed namespace": ([CreateNamespace("dev", "dev")], [OLD], [RemoveNamespace("dev")], ["conflict"]),
}


@pytest.mark.thorough
@pytest.mark.parametrize("is_compacted", [False, True])
@pytest.mark.parametrize(("common", "lost", "newer", "expected"), CASES.values(), ids=CASES)
def test_comparison_finds_conflicts(common: list, lost: list, newer: list, expected: list, is_compacted: bool) -> None:
    old, new = Site(*common, *lost), Site(*common, *newer)
    if is_compacted:
        old.compact()
    changes = [each for each in old.search(len(common)).changes if not is_shared(new.state, each)]
    comparison = Comparison(new.state, (), changes)
    assert [comparison.judge(each) for each in changes if each.item] == expected


@pytest.mark.parametrize("is_compacted", [False, True])
def test_revocations_are_found_also_without_the_log(is_compacted: bool) -> None:
    common = [accounts.CreateUser(name, "hash") for name in ("ann", "bob", "eve")]
    common += [accounts.BindRole("team", "ann"), accounts.PermitRole("team", "dev:*:*", "r")]
    common += [accounts.AddToken("ci", "", bytes(32), 2**40)]
    lost = [accounts.RemoveUser("eve"), accounts.SetPassword("bob", "other"), accounts.RemoveToken("ci")]
    lost += [accounts.ForbidRole("team", "dev:*:*", "r"), accounts.UnbindRole("team", "ann")]
    old = Site(*common, *lost, accounts.CreateUser("new", "hash"))
    if is_compacted:
        old.compact()
    found = old.search(len(common))
    inferred = [it for each in found.grants for it in infer_revocations(Site(*common).state, each, found.changes)]
    listed = [(each.action, each.object) for each in found.changes + inferred if each.is_revocation]
    assert sorted(listed) == sorted((each.__struct_config__.tag, each.describe()[0]) for each in lost)


def test_full_list_keeps_revocations_and_says_so(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(unmerged_list, "CHANGES_COUNT_MAX", 2)
    kept = UnmergedList(gaps=()).merged(Site(accounts.RemoveToken("ci"), publish("b"), FIRST).search(0))
    assert [each.action for each in kept.changes] == ["token.remove", "config.publish"]
    assert (list(kept.versions), kept.gaps, kept.is_complete) == ([KEY], (TOO_MANY,), False)


@pytest.fixture
def storage(tmp_path) -> MemoryFiles:
    files = MemoryFiles()
    files.place = tmp_path
    return files


def test_unreadable_list_is_incomplete(storage: MemoryFiles) -> None:
    storage.replace(UNMERGED_FILE, b"p\xc1")
    assert UnmergedFiles(storage).kept.gaps == (UNREADABLE,)


@pytest.mark.parametrize("has_followed", [False, True])
def test_healing_without_a_log_marks_the_list(storage: MemoryFiles, has_followed: bool) -> None:
    takeover = Takeover("b", 5, 1, 5, 0, former_ids=("n1",))
    if has_followed:
        UnmergedFiles(storage).settle({Report.of(takeover, "n1")})
    keep_unmerged(storage, Runtime(), "n1", Configuration(cluster_id="c", members=(), takeovers=(takeover,)))
    kept = UnmergedFiles(storage).kept
    assert kept is None if has_followed else kept.gaps == (DAMAGED,)
