"""Data folders and backups of all releases, and the code that has recorded them. Never change a recording."""

LAST_COMMIT = "78d91c68"
"""The last release. make/tests.mk reads this line."""
