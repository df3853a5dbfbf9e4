"""Checks contents against their types and schemas (docs/reference/schemas.md)."""
