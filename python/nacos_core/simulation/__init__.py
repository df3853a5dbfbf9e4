"""Simulate a cluster in one process and one thread. One seed determines links, disks, faults, clients and time.

``Simulation(seed).run()`` runs one cluster and returns a report. simulation.md lists the checked invariants.
"""

from nacos_core import _core  # noqa: F401 - first, so that its absence is reported before a missing library
from nacos_core.simulation.world import Report, Simulation

__all__ = ["Report", "Simulation"]
