"""Configurations: rules, commands and listeners. Pure: no trio, no IO, no clock."""
