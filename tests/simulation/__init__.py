"""Simulate a cluster in one process and one thread. One seed determines links, disks, faults, clients and time.

``Simulation(seed).run()`` runs one cluster and returns a report. simulation.md lists the checked invariants.
"""

from simulation.world import Report, Simulation

__all__ = ["Report", "Simulation"]
