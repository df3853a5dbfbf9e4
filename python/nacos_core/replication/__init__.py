"""Raft commands: their encoding, how they are proposed, and how they change the stores."""
