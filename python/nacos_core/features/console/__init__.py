"""The web console: its pages, and endpoints that only it needs. Its sources are in console/."""
