"""Counts the data that users have stored in a node."""

from nacos_core.consensus.membership.data_summary import LAST_DATE_MS, DataSummary
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.ai.state import Resources
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.config.quotas import Quotas
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.state import Values
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.server.context import Context


def summarize_data(context: Context) -> DataSummary:
    """Count the user data of the applied state, without locks and ephemeral instances: clients renew those."""
    state, counts = context.state, context.hub.counts()
    accounts = state[Accounts]
    # The core does not count stored services apart from those of clients, which exist only after the start.
    has_clients = context.distro.is_serving or counts["connection_publishers"] or counts["ephemeral_publishers"]
    others = (
        counts["gray_releases"],
        counts["persistent_publishers"] or (0 if has_clients else counts["services"]),
        len(accounts.users()) - (accounts.administrator is not None),
        len(accounts.permissions()),
        len(state[Reviews].protections),
        len(state[Values]),
        len(state[Webhooks].targets),
        sum(1 for part in (accounts.tokens, state[Namespaces], state[Quotas], state[Resources]) for _ in part),
    )
    configs = context.hub.configs
    changed_ms = max((each.stamped_ms for each in configs.events_before(configs.last_event_id + 1, 1)), default=0)
    return DataSummary(counts["configs"], sum(others), min(changed_ms, LAST_DATE_MS))
