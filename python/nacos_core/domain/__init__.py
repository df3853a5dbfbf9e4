"""What client and server both know about each subject: its names, limits, checks of input, and files.

A module here has no command of the log, no state of a server, and sends no request. The folders are named as the
features are. The types of answers are in ``results``.
"""
