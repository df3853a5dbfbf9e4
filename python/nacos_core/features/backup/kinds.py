"""The kinds of data in a backup."""

from typing import Final

KINDS: Final = (
    *("configurations", "gray-releases", "values", "namespaces", "quotas"),
    *("services", "persistent-instances", "mcp-servers", "ai-resources"),
    *("users", "roles", "permissions", "access-tokens", "locks"),
)
"""Kinds of data that have names."""
