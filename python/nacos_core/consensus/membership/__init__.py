"""Cluster formation, and requests between nodes about their members: rules without input or output."""
