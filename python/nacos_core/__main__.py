"""``python -m nacos_core`` and ``nacos-core``. Unlike ``cli.main``, which programs may call, it owns the process."""

import gc
import sys

_FIRST_COLLECTION_COUNT = 250_000
"""New objects before the first garbage collection: more than the imports of a node create, nearly all of which stay."""


def main() -> int:
    """Run the command line, without the work that only delays the start and the end of a process."""
    _postpone_collection()
    from nacos_core import cli
    from nacos_core.cli.catalog import TOOLS, WITH_TRIO

    if cli.find_tool(sys.argv[1:]) in TOOLS.keys() - WITH_TRIO:
        sys.modules.setdefault("trio", None)  # type: ignore[arg-type]  # httpcore2 imports it wherever it can
    try:
        return cli.main()
    finally:
        gc.freeze()  # the interpreter would search all objects for cycles, several times


def run() -> None:
    """Do as ``main``, and end the process."""
    sys.exit(main())


def _postpone_collection() -> None:
    usual = gc.get_threshold()

    def restore(phase: str, _: object) -> None:
        gc.set_threshold(*usual)
        gc.callbacks.remove(restore)

    gc.set_threshold(_FIRST_COLLECTION_COUNT)
    gc.callbacks.append(restore)


if __name__ == "__main__":
    run()
