"""Interfaces to the operating system: files, memory, descriptors, addresses and clocks."""
