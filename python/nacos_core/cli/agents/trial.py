"""The hidden files beside a file whose new content is on trial.

Run as a program, this undoes the trial when its input ends, which is also so when ``sync`` is killed. That happens for
each write, so this module must start fast.
"""

import os
import sys
from collections.abc import Callable
from pathlib import Path


class Trial:
    """At most one of ``good``, ``good_content`` and ``absent`` exists, and only during a trial."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.good = path.with_name(f".{path.name}.last-good")
        self.good_content = path.with_name(f".{path.name}.last-content")
        """For a file that is written in place."""
        self.absent = path.with_name(f".{path.name}.absent")
        self.copy = path.with_name(f".new.{path.name}")  # some checks need the extension
        self.unloaded = path.with_name(f".{path.name}.unloaded")
        """The program may have another content than the file. The next start must know that, too."""

    def keep(self) -> None:
        """End the trial with the new content."""
        self.good.unlink(missing_ok=True)
        self.good_content.unlink(missing_ok=True)

    def undo(self, sync: Callable[[Path], None]) -> bool:
        """End the trial with the old content, and return whether one was open. ``sync`` makes a file durable."""
        self.copy.unlink(missing_ok=True)
        if self.absent.exists():
            self.path.unlink(missing_ok=True)
            self.absent.unlink()
            return True
        saved = self.good if self.good.exists() else self.good_content
        if not saved.exists():
            return False
        if self.path.exists() and self.path.read_bytes() == saved.read_bytes():
            pass  # if the write has failed, writing back would fail too
        elif saved == self.good_content and self.path.exists():
            self.overwrite(saved.read_bytes())
            sync(self.path)
        else:
            os.replace(saved, self.path)
        saved.unlink(missing_ok=True)
        return True

    def overwrite(self, content: bytes) -> None:
        """Write into the existing file."""
        with self.path.open("r+b") as file:
            file.write(content)
            file.truncate()


def _sync_after_a_kill(path: Path) -> None:
    sys.path.append(str(Path(__file__).parents[3]))
    from nacos_core.system.platforms import PLATFORM

    PLATFORM.sync_path(path)


if __name__ == "__main__":
    sys.stdin.read()
    Trial(Path(sys.argv[1])).undo(_sync_after_a_kill)
