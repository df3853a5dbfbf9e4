"""What operators do to a running server: one part of the client for each subject (docs/reference/client.md).

An application imports only ``config``, ``naming`` and ``terms``. These load the rest at the first call.
"""
