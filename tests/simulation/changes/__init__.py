"""Simulation of reviews, rollouts, applies and webhooks: people use the routes of complete nodes during faults."""

from simulation.changes.world import ChangesSimulation

__all__ = ["ChangesSimulation"]
