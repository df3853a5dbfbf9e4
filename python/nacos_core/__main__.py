"""``python -m nacos_core`` and ``nacos-core``. Unlike ``cli.main``, which programs may call, it owns the process."""

import atexit
import gc
import os
import sys
from contextlib import suppress
from importlib import import_module
from types import SimpleNamespace

_FIRST_COLLECTION_COUNT = 250_000
"""New objects before the first garbage collection: more than the imports of a node create, nearly all of which stay."""


class _OnlyForGrpc:
    """Hides h2 from httpcore2, which imports it wherever it can. Commands speak HTTP/2 only for gRPC."""

    def find_spec(self, name: str, path: object, target: object = None) -> None:
        if name == "h2" and "nacos_core.client.grpc_engine" not in sys.modules:
            raise ModuleNotFoundError(name=name)


def main() -> int:
    """Run the command line, without the work that only delays the start and the end of a process."""
    _postpone_collection()
    from nacos_core import cli
    from nacos_core.cli.catalog import TOOLS, WITH_TRIO

    if cli.find_tool(sys.argv[1:]) in TOOLS.keys() - WITH_TRIO:
        sys.modules.setdefault("trio", None)  # type: ignore[arg-type]  # httpcore2 imports it wherever it can
        sys.meta_path.insert(0, _OnlyForGrpc())
        _import_hyperframe()
    try:
        return cli.main()
    finally:
        gc.freeze()  # the interpreter would search all objects for cycles, several times


def run() -> None:
    """Do as ``main``, and end the process. A command ends without freeing its modules one by one."""
    codes: list[int] = []

    @atexit.register  # the first handler runs last, after those of the libraries
    def leave() -> None:
        if codes and "nacos_core.node" not in sys.modules:
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(codes[0])

    codes.append(main())
    sys.exit(codes[0])


def _import_hyperframe() -> None:
    """Import this part of h2 without ``importlib.metadata``: it costs 20 ms, for a version that no command asks for."""
    if (name := "importlib.metadata") not in sys.modules:
        sys.modules[name] = SimpleNamespace(version=str, PackageNotFoundError=ImportError)  # type: ignore[assignment]
        with suppress(ImportError):  # h2 then imports it in the usual way
            import_module("hyperframe")
        del sys.modules[name]


def _postpone_collection() -> None:
    usual = gc.get_threshold()

    def restore(phase: str, _: object) -> None:
        gc.set_threshold(*usual)
        gc.callbacks.remove(restore)

    gc.set_threshold(_FIRST_COLLECTION_COUNT)
    gc.callbacks.append(restore)


if __name__ == "__main__":
    run()
