"""Reads contents as Spring Boot does (docs/reference/python.md), for the classes of ``config.live`` and for schemas.

``documents`` gives the properties, ``profiles`` chooses among the documents, and ``binder`` fills a ``Shape``.
"""
