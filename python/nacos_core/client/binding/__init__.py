"""Binds the properties of configurations to a class, as Spring Boot does (docs/reference/spring-files.md)."""
