"""Simulation of complete nodes: the real drivers, protocols and stores, in one thread under trio's mock clock."""

from simulation.nodes.world import NodesSimulation

__all__ = ["NodesSimulation"]
