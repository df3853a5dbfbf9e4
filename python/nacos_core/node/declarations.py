"""Connects the parts of the server with the features that declare an interest in them."""

from collections.abc import Callable, Iterable, Sequence

from nacos_core.node.runtime import Traffic
from nacos_core.server.context import Context
from nacos_core.server.feature import Feature, Host
from nacos_core.server.push.long_poll import WaitingRequest
from nacos_core.server.steps import Step


def create_one[Argument, Part](
    declared: Iterable[Callable[[Argument], Part] | None], argument: Argument
) -> Part | None:
    """Create the part that one feature at most may declare. Raise ``ValueError`` if several do."""
    factories = [each for each in declared if each is not None]
    if len(factories) > 1:
        raise ValueError(f"several features declare the same part of the server: {factories}")
    return factories[0](argument) if factories else None


def open_features(host: Host, traffic: Traffic | None, own_steps: Sequence[Step]) -> None:
    """Let the features create their objects, and put their steps and those of the node on the way to the log."""
    for feature in host.features:
        if feature.open is not None:
            feature.open(host)
    steps = [step for each in host.features if each.steps is not None for step in each.steps(host)]
    if traffic is not None:
        steps += traffic.attach(host.context, host.handlers, host.tasks("traffic"), host.process_events)
    host.context.writes.open([*own_steps, *steps])


class Hooks:
    """Calls all features that declare a hook.

    Args:
        find_context: the parts that call the hooks are created before the context.
    """

    def __init__(self, features: Sequence[Feature], find_context: Callable[[], Context]) -> None:
        self._features = features
        self._find_context = find_context
        self._on_broken_poll = [each.on_broken_poll for each in features if each.on_broken_poll is not None]

    def abandon(self) -> None:
        """See ``Feature.abandon``."""
        for feature in self._features:
            if feature.abandon is not None:
                feature.abandon(self._find_context())

    def find_staying(self) -> set[int]:
        """See ``Feature.find_staying``."""
        found = (each.find_staying(self._find_context()) for each in self._features if each.find_staying is not None)
        return set[int]().union(*found)

    def on_redirect(self, connection: int) -> None:
        """See ``Feature.on_redirect``."""
        for feature in self._features:
            if feature.on_redirect is not None:
                feature.on_redirect(self._find_context(), connection)

    def on_silent(self, connections: list[int]) -> None:
        """See ``Feature.on_silent``."""
        for feature in self._features:
            if feature.on_silent is not None:
                feature.on_silent(self._find_context(), connections)

    def on_broken_poll(self, request: WaitingRequest) -> None:
        """See ``Feature.on_broken_poll``."""
        for notify in self._on_broken_poll:
            notify(self._find_context(), request)
