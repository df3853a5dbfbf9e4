"""A package of version 0.1.0."""
