"""Backups of the replicated state: file format, content, restoration and regular files (docs/reference/backup.md)."""
