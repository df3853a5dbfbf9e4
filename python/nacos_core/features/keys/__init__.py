"""Single keys of configurations (docs/reference/keys.md)."""
