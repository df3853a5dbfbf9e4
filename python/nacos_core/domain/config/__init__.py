"""Configurations: names, attributes, gray releases, archives and reports."""
