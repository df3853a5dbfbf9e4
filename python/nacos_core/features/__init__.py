"""One folder for each thing that users know by name. Its ``feature.py`` declares its parts to the node.

``naming`` and ``config`` are the two services of Nacos, on which the others build. ``changes`` and ``cluster`` are
groups of features.
"""
