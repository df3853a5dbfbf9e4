"""The command that changes several configurations and services at once, if one configuration is unchanged."""

from typing import TYPE_CHECKING

from nacos_core.domain.ai.rules import VERSIONS_GROUP
from nacos_core.errors import CommandRefused
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.edits import ConfigEdit, OfConfig, check_fillings
from nacos_core.features.naming.commands import ChangeMetadata, DeregisterPersistent, RegisterPersistent
from nacos_core.replication.commands import Command, Incomplete, Parts, Problem, RawOutcome, Refusal

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Transaction(OfConfig, frozen=True, tag="transaction"):
    """Apply several changes at once, provided that a configuration has not changed since the caller read it.

    The whole transaction is refused if that configuration has changed, or if the publications exceed a quota.
    """

    need = "nothing"

    md5: str
    """Expected md5 of the configuration; empty: it must not exist."""
    publications: list[PublishConfig]
    """Publications without conditions of their own."""
    others: list[RemoveConfig | ChangeMetadata | RegisterPersistent | DeregisterPersistent]
    """Further changes, applied in this order after the publications. A refused one does not prevent the others.

    Changes of metadata are only attempts: a service that exists is not created, and one that is in use is not deleted.
    """

    def parts(self, state: StateMachine) -> Parts:
        return *self.publications, *self.others

    def describe_in(self, state: StateMachine) -> tuple[str, str]:
        """Name an MCP server as the other changes of the registry do. Its list of versions has the name."""
        own = next((each for each in self.publications if each.key == self.key), state.hub.configs.get(*self.key))
        if self.group == VERSIONS_GROUP and own is not None and own.application:
            return f"mcp {self.namespace}/{own.application}", ""
        return self.describe()

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if state.hub.configs.md5(*self.key) != self.md5:
            return Refusal("cas")
        if refusal := state.hub.configs.check_quotas([(*each.key, each.content) for each in self.publications]):
            return Refusal(*refusal)
        check_fillings(self.publications, state)
        incomplete = None
        for each in (*self.publications, *self.others):
            outcome = state.apply_command(each, index, now_ms)
            is_vain_attempt = isinstance(each, ChangeMetadata) and isinstance(outcome, Refusal)
            if isinstance(outcome, Problem) and not is_vain_attempt:
                incomplete = report_part(state, index, each, outcome)
        return incomplete


def report_part(state: StateMachine, index: int, part: Command, problem: Problem) -> Incomplete:
    """Return the outcome of a command that was applied except for one part.

    Edits are checked before the first part is applied. The refusal of one is therefore unexpected, and a failure.
    """
    name = " ".join((str(part.__struct_config__.tag), *(part.describe() or ())[:1]))
    # The text of a quota has figures that not every writer may read.
    why = "a quota would be exceeded" if problem.kind.startswith("quota.") else problem.text or problem.kind
    text = f"the change was made without its part {name}: {why}"
    if isinstance(part, ConfigEdit) and isinstance(problem, Refusal):
        state.fail(index, CommandRefused(text))
    return Incomplete(text=text)
