"""Unmerged changes: those that a member had, and that a site which was promoted by force lacked.

A member saves them before the data of that site replaces its own, or when it learns that this site has removed it: as
a list with the last configurations and values, and as a backup of its whole state (docs/reference/sites.md).
"""
