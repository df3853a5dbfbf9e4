"""Level sites: complete nodes in two data centres, with promotions at any moment."""

from nacos_core.simulation.sites.world import SitesSimulation

__all__ = ["SitesSimulation"]
