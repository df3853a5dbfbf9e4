"""The formats of contents: which one a content has, its keys with their places, and edits of those places."""
