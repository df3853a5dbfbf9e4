"""The episodes of `python -m simulation --level promises`: no violations, and reproducible runs."""

from collections.abc import Iterator

import pytest
import trio

from simulation import __main__ as command
from simulation.promises import EPISODES, PromisesSimulation
from simulation.timeline import Trace
from support.distro_nodes import Nodes, play

FAST_EPISODES = (
    "damaged-folder",
    "broken-link",
    "pause",
    "wrong-removal",
    "old-folder",
    "failed-command",
    "late-release",
)
RESTART_EPISODES = ("cached-names", "moved-together")


def assert_promises_hold(episode: str, seed: int, nodes_count: int) -> None:
    report = PromisesSimulation(seed, nodes_count=nodes_count, episode=episode).run()
    replay = f"python -m simulation --level promises --episode {episode} --seed {seed} --nodes {nodes_count}"
    assert not report.failure, f"{replay}\n{report.details}"
    assert report.faults == {episode: 1}


@pytest.mark.sweep(1)
@pytest.mark.parametrize("episode", FAST_EPISODES)
def test_episode_keeps_promises(episode: str) -> None:
    assert_promises_hold(episode, 1, 3)


def list_other_runs() -> Iterator[object]:
    """CI plays each episode once."""
    for episode in EPISODES:
        is_played = episode in (*FAST_EPISODES, *RESTART_EPISODES)
        yield pytest.param(episode, 2, 3, marks=pytest.mark.slow if is_played else pytest.mark.thorough)
        yield pytest.param(episode, 3, 5, marks=pytest.mark.slow)


@pytest.mark.parametrize(("episode", "seed", "nodes_count"), list(list_other_runs()))
def test_episode_with_other_details_keeps_promises(episode: str, seed: int, nodes_count: int) -> None:
    assert_promises_hold(episode, seed, nodes_count)


@pytest.mark.thorough
def test_same_seed_gives_same_trace() -> None:
    digests = {PromisesSimulation(1, episode="poison-command", trace=Trace()).run().digest for _ in range(2)}
    assert len(digests) == 1


@pytest.mark.thorough
def test_paused_node_runs_no_task_until_it_resumes() -> None:
    async def story(nodes: Nodes) -> None:
        await nodes["n1"].config.publish("key", "before")
        process = nodes.machines["n3"].process
        assert process is not None
        process.stalled_until = trio.current_time() + 3
        await trio.sleep(1)
        term = process.log.term
        await nodes["n1"].config.publish("key", "after")
        await trio.sleep_until(process.stalled_until - 0.01)
        assert (process.log.term, getattr(process.node.config.get("key"), "content", None)) == (term, b"before")
        await trio.sleep(1)
        assert getattr(process.node.config.get("key"), "content", None) == b"after"

    play(story)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--episode", "pause"], "--episode needs --level promises"),
        (["--level", "promises", "--nodes", "4"], "an odd number of at least 3 nodes, got 4"),
    ],
)
def test_unusable_options_are_refused(arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        command.main(arguments)
    assert message in capsys.readouterr().err
