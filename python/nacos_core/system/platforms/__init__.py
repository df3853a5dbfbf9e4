"""All that differs between operating systems. No other module asks which system it runs on.

``interface.py`` says what ``PLATFORM`` offers, and each system has a file. The client uses them too, so they import
neither trio nor the core.
"""

import sys
from typing import Final

from nacos_core.system.platforms.interface import Platform

if sys.platform == "win32":
    from nacos_core.system.platforms.windows import Windows as _Current
elif sys.platform == "darwin":
    from nacos_core.system.platforms.macos import MacOS as _Current
elif sys.platform == "linux":
    from nacos_core.system.platforms.linux import Linux as _Current
else:
    from nacos_core.system.platforms.unix import Unix as _Current

PLATFORM: Final[Platform] = _Current()
