"""The formats of contents: which one a content has, its keys with their places, and edits of those places.

Validation, binding, comparison and masking differ only by their ``Tolerance``. ``keys/`` has one ``Outline`` for each
format, and reads each result again. The core has its own scanners for templates, because members must agree on them.
"""
