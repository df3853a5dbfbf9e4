"""The keys of a content with their places, and edits that leave all other bytes as they are."""
