"""Finds the secrets in contents, and hides them from people (docs/reference/masking.md)."""
