"""Optional parts of the compiled core."""

from typing import Final

from nacos_core import _core

HAS_TLS: Final = hasattr(_core, "MemberTls")
NO_TLS: Final = "this installation has no TLS: install it with --config-settings build-args='--features tls'"
