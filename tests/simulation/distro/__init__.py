"""Simulate the replication of ephemeral instances: the rules of Distro with the registry of the core.

``DistroSimulation(seed).run()`` runs one cluster. docs/development/simulation.md lists the checked invariants.
"""

from simulation.distro.world import DistroReport, DistroSimulation

__all__ = ["DistroReport", "DistroSimulation"]
