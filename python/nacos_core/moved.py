"""Keeps the import paths of version 0.1.0 working for modules that define public classes."""

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

_MODULES: Final = {
    "embedded": "node.embedded",
    "embedded_cluster": "node.embedded_cluster",
    "runtime": "node.runtime",
    "config.validation": "options",
    "naming.model": "features.naming.model",
    "locks.state": "features.locks.state",
}
_NEW_NAMES: Final = {f"nacos_core.{old}": f"nacos_core.{new}" for old, new in _MODULES.items()}
_PACKAGES: Final = {name.rpartition(".")[0] for name in _NEW_NAMES} - {"nacos_core"}
"""They stay empty. With the folder of the new package, other finders would load its modules a second time."""


class MovedModules:
    """Finder and loader for ``sys.meta_path``. The old name gives the same module as the new one."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        """Return None for modules that have not moved."""
        if name in _PACKAGES:
            return ModuleSpec(name, None, is_package=True)
        return ModuleSpec(name, self) if name in _NEW_NAMES else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Let the import system create a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        """Replace the placeholder."""
        sys.modules[module.__name__] = import_module(_NEW_NAMES[module.__name__])
