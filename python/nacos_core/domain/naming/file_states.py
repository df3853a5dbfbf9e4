"""How ``nacos-core sync`` describes a file to the server (docs/reference/sync-and-run.md)."""

from typing import Annotated, Literal, NamedTuple, TypeAlias

import msgspec

Problem: TypeAlias = Literal["", "unbuilt", "rejected"]


class FileInput(NamedTuple):
    """A configuration or a service that a file is made from."""

    kind: Literal["config", "naming"]
    group: str
    name: str


class FileState(msgspec.Struct, rename="camel"):
    """A file, as its client describes it."""

    name: str
    """Host name and path."""
    inputs: Annotated[list[tuple[FileInput, list[str]]], msgspec.Meta(max_length=10_000)]
    """Each with the addresses that the program may have, as ``ip:port`` without brackets."""
    is_known: bool
    """False: the program still has the file of an earlier process."""
    has_all_inputs: bool
    """False: the template has never run to its end."""
    problem: Problem
