"""The share of the memory that stored data may take, and the eviction of history (docs/reference/changes.md).

An old version is a patch against the next one (``configs/packing.rs``). Digests cover its MD5, so members may pack
differently. One rule orders old versions, records of changes and audit entries for eviction (``retention.rs``). The
leader applies it to a frozen copy of the state, and its command names each record. So no member's sizes decide anything
while it applies the log.
"""
