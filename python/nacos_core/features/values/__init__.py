"""Named values and secrets, which templates refer to (docs/reference/values.md)."""
