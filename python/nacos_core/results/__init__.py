"""What administration returns. The server encodes these types, and the client decodes them.

Times are in milliseconds since 1970. Later versions may add fields.
"""
