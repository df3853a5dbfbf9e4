"""Lets trio start in Wine, which lacks the call ``SIO_BSP_HANDLE_SELECT``. Only Python in Wine loads this module.

With that call, trio detects network filters of other vendors. Wine has none, so each socket is its own base.
"""

import sys
from importlib.machinery import PathFinder, SourceFileLoader

NAME = "trio._core._io_windows"


class Loader(SourceFileLoader):
    def exec_module(self, module):
        super().exec_module(module)
        find_base = module._get_underlying_socket
        module._get_underlying_socket = lambda socket, *, which=None: find_base(socket)


class Finder:
    """Waits for the import, so that programs without trio stay without it."""

    @staticmethod
    def find_spec(name, path, target=None):
        if name != NAME:
            return None
        spec = PathFinder.find_spec(name, path)
        spec.loader = Loader(name, spec.origin)
        return spec


sys.meta_path.insert(0, Finder)
