"""Naming: the parts of service discovery that are not in the core's registry. Pure: no trio, no IO, no clock."""
