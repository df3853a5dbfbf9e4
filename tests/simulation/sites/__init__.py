"""Level sites: complete nodes in two data centres, with promotions at any moment."""

from simulation.sites.world import SitesSimulation

__all__ = ["SitesSimulation"]
