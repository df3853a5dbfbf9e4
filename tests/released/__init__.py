"""Data folders and backups of all releases, and the code that has recorded them. Never change a recording."""

LAST_COMMIT = "1f5a7187"
"""The last release. make/tests.mk reads this line."""
