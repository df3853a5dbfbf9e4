"""Random commands for values and templates: clients get today's values, and a refused command changes nothing."""

from hypothesis import example, given
from hypothesis import strategies as st

from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, add_values, build_reversals, revision_of
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, PublishGrayTemplate, RemoveGray
from nacos_core.features.values.changes import ValueChange, build_reversal
from nacos_core.features.values.state import Values
from support.sample_commands import Log

KEYS = [("dev", "G", "a"), ("dev", "G", "b"), ("test", "G", "a")]
NAMES = ("x", "y")
CONTENTS = (b"plain", b"1 ${{ dev/x }}", b"2 ${{ dev/y }} ${{ dev/x }}", b"3 ${{ dev/y }}")

keys, contents = st.sampled_from(KEYS), st.sampled_from(CONTENTS)
values = st.dictionaries(st.sampled_from(NAMES), st.tuples(st.sampled_from(["p", "q", "r", None]), st.booleans()))
edits = st.dictionaries(keys, st.none() | st.tuples(contents, st.sampled_from(["true", "true", "", None])), max_size=2)
steps = st.one_of(
    st.tuples(st.just("apply"), values, edits),
    st.tuples(st.just("publish"), keys, contents, st.sampled_from(["true", "true", "", None])),
    st.tuples(st.just("gray"), keys, contents, st.booleans()),
    st.tuples(st.sampled_from(["promote", "stop", "remove", "describe", "rollback", "undo", "restore"]), keys),
)


def publication(state, key, content, attribute):
    return config.PublishConfig(*key, content, "text").with_values(attribute, state.hub.configs.get(*key))


def build_apply(state, texts, wanted):
    changes, value_changes = [], []
    for key, version in wanted.items():
        command = config.RemoveConfig(*key) if version is None else publication(state, key, *version)
        changes.append(ConfigChange(command, revision_of(state.hub.configs.get(*key))))
    for name, (text, is_shared) in texts.items():
        old = state[Values].get(f"dev/{name}")
        base = 0 if old is None else old.current.revision
        value_changes.append(ValueChange("dev", name, text, name == "x", ("test",) * is_shared, base))
    return add_values(ApplyChanges(changes), value_changes)


def build(state, step):
    configs = state.hub.configs
    match step:
        case "apply", texts, wanted:
            return build_apply(state, texts, wanted)
        case "publish", *arguments:
            return publication(state, *arguments)
        case "gray", key, content, is_template:
            kind = PublishGrayTemplate if is_template else PublishGray
            return kind(*key, "beta", 0, "percent", "50", content, "")
        case "promote", key:
            return PromoteGray(*key, "beta")
        case "stop", key:
            return RemoveGray(*key, "beta")
        case "remove", key:
            return config.RemoveConfig(*key)
        case "rollback", key if events := configs.history(*key, 0, 1)[1]:
            return config.RollbackConfig(*key, events[0].id)
        case "undo", _:
            log = state[ChangeStore]
            record = log.find(f"apply-{(number := log.last_number('apply'))}")
            undone = [build_reversal(state[Values], log, each, number) for each in record.values]
            return add_values(
                ApplyChanges(build_reversals(state.hub, record.configs, None, None), undoes=number), undone
            )
        case _, key:
            return config.DescribeConfig(*key, "text", None)


def check_served(state):
    configs = state.hub.configs
    for key in KEYS:
        versions = {"": configs.get(*key)} | {each.name: each.config for each in configs.grays(*key)}
        for release, version in versions.items():
            expected = version and version.text
            filled_names = NAMES if version and version.values else ()
            for name in filled_names:
                if (reference := f"${{{{ dev/{name} }}}}") in expected:
                    value = state[Values].get(f"dev/{name}")
                    assert value.is_known_in(key[0])
                    expected = expected.replace(reference, value.current.text)
            served = configs.served(*key, release)
            assert (served and served.text) == expected


@given(st.lists(steps, max_size=25))
@example([("apply", {"y": (None, False)}, {})] * 2 + [("undo", KEYS[0])])  # removes a value that is gone already
def test_clients_get_the_values_of_today_on_a_member_that_restores_snapshots_too(story):
    steady, restoring = Log(), Log()
    for step in (("apply", dict.fromkeys(NAMES, ("p", True)), {}), *story):
        command, before = build(steady.state, step), steady.state.freeze().digests()
        outcome = steady.apply(command)
        assert restoring.apply(command) == outcome
        if step[0] == "restore":
            restoring.state.restore(restoring.state.freeze().encode())
        digests = steady.state.freeze().digests()
        assert restoring.state.freeze().digests() == digests
        assert not isinstance(outcome, list) or digests == before
        check_served(steady.state)
        check_served(restoring.state)
    assert steady.state.failures_count == 0
