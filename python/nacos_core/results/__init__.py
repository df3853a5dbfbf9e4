"""What administration returns. The server encodes these types, and the client decodes them.

Fields have the names of the protocol, and times in milliseconds since 1970. ``aliases`` adds those of arguments.
Later versions may add fields.
"""
