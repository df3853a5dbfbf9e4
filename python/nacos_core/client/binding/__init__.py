"""Binds the properties of configurations to a class, as Spring Boot does (docs/reference/python.md)."""
