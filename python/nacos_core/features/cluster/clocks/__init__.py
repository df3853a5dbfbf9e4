"""Keeps the time of the log equal on all members, and close to their wall clocks (docs/reference/failures.md)."""
