"""One list of all changes, each of which can be taken back as a whole.

``undo.py`` builds the one command that takes a change back. A dry run builds the same command, and passes it through
the checks of the way to the log.
"""
