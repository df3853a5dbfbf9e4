"""Named values, and their places in templates."""
