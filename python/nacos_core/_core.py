"""Takes the place of the Rust core in the wheel for any platform. Python prefers the extension of the same name."""

from nacos_core.errors import CoreMissing

raise CoreMissing.of("a node")
