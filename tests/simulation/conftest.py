"""The linearizability checker."""

from support.porcupine import judge

__all__ = ["judge"]
