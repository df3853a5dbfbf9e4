"""The share of a service, as the server stores it and as clients get it."""

from collections.abc import Mapping

import msgspec


class Share(msgspec.Struct, frozen=True):
    """A rule of a service: the instances with all pairs of ``metadata`` get ``percent`` of the calls."""

    percent: float
    metadata: dict[str, str]

    def __str__(self) -> str:
        return f"{self.percent:g}% for {self.pairs}"

    @property
    def pairs(self) -> str:
        """The metadata as text, as ``naming share`` takes it: ``version=2 zone=a``."""
        return " ".join(f"{name}={value}" for name, value in self.metadata.items())

    def matches(self, metadata: Mapping[str, str]) -> bool:
        """Return whether an instance with this metadata is on the side that gets ``percent``."""
        return metadata.items() >= self.metadata.items()

    def stops(self, metadata: Mapping[str, str]) -> bool:
        """Return whether an instance with this metadata gets no calls, even if no other one can serve."""
        return not self.percent and self.matches(metadata)
