"""Namespaces: the list, and rules for names. Configurations and services do not need an entry. No trio, no IO."""
