"""The rules of the Rust core that commands apply before they reach a server, and its hook for forks.

The wheel for any platform has no core. There these checks find nothing, and the server decides: no rule is repeated.
"""

from collections.abc import Callable

from nacos_core.errors import CoreMissing

try:
    from nacos_core._core import JSON_VALUES_COUNT_MAX, has_more_values
    from nacos_core._core import check_gray_rule as check_gray_rule
    from nacos_core._core import find_key_error as find_key_error
    from nacos_core._core import read_flag as read_flag
    from nacos_core._core import register_at_fork_in_c as register_at_fork_in_c

    HAS_CORE = True
except CoreMissing:
    HAS_CORE = False

    def check_gray_rule(kind: str, rule: str) -> None:
        """Accept all rules."""

    def find_key_error(namespace: str, group: str, data_id: str) -> tuple[str, str] | None:
        """Accept all names."""
        return None

    def read_flag(text: str) -> bool | None:
        """Parse a boolean of YAML. Commands read flags only from such files."""
        import yaml

        return yaml.SafeLoader.bool_values.get(text.strip().lower())

    def register_at_fork_in_c(before: Callable[[], object], after_in_parent: Callable[[], object]) -> None:
        """Never call them."""


def require_core(subject: str) -> None:
    """Raise ``CoreMissing`` if there is no core. ``subject`` begins the sentence, as in "a key file"."""
    if not HAS_CORE:
        raise CoreMissing.of(subject)


def find_size_error(json: bytes) -> str | None:
    """Return the reason why a node does not decode this JSON, if any."""
    if HAS_CORE and has_more_values(json, JSON_VALUES_COUNT_MAX):
        return f"more than {JSON_VALUES_COUNT_MAX} JSON values"
    return None
