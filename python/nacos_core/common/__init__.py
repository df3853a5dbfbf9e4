"""Small modules that every folder may use. They are no public API."""
