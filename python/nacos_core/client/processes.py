"""Objects that belong to one process."""

from typing import NoReturn


class Unpicklable:
    """A copy would carry the password to wherever the pickle goes, and each task would open a connection."""

    def __reduce__(self) -> NoReturn:
        raise TypeError(
            f"a {type(self).__name__} cannot be pickled or copied, because it belongs to this process: call "
            "nacos_core.connect() in the other process, at the import of a module or in the initializer of a pool, "
            "or pass plain values such as settings.value"
        )
