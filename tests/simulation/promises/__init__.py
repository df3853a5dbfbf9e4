"""Simulation of complete nodes from the side of their clients: one long fault, and the promises of promises.md."""

from simulation.promises.episodes import EPISODES
from simulation.promises.world import PromisesSimulation

__all__ = ["EPISODES", "PromisesSimulation"]
