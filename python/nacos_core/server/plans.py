"""How a request asks that its change reaches the clients in steps (docs/reference/rollouts.md)."""

from nacos_core.common.rollout_defaults import (
    PAUSE_SECONDS_DEFAULT,
    STEPS_DEFAULT,
    TOLERANCE_PERCENT_DEFAULT,
    RolloutPlan,
)
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import Parameters, text


class PlanParameters(Parameters):
    """A plan as the parameters of a request."""

    steps: str = text("steps", f"Rising percentages (default: {STEPS_DEFAULT}).", default=STEPS_DEFAULT)
    pause_seconds: int = integer(
        "pauseSeconds",
        f"How long each step is watched (default: {PAUSE_SECONDS_DEFAULT}).",
        default=PAUSE_SECONDS_DEFAULT,
    )
    tolerance_percent: int = integer(
        "tolerancePercent",
        f"Share of a step's addresses that may fail without consequence (default: {TOLERANCE_PERCENT_DEFAULT}).",
        default=TOLERANCE_PERCENT_DEFAULT,
    )
    health_path: str = text("healthPath", "Path that must stay good on the instances of a step: /PATH or :PORT/PATH.")
    health_service: str = text("healthService", "Only the instances of this service have the health path.")
    prometheus_url: str = text("prometheusUrl", "URL of the Prometheus server for the query.")
    prometheus_query: str = text("prometheusQuery", "Query that must stay 1. The result 0 takes the rollout back.")
    check_url: str = text("checkUrl", "URL whose status must stay 2xx. The status 5xx takes the rollout back.")

    @property
    def plan(self) -> RolloutPlan:
        """The same values as a plan."""
        return RolloutPlan(*(getattr(self, name) for name in RolloutPlan.__struct_fields__))
