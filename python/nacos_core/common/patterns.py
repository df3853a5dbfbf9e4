"""Regular expressions that are compiled at their first use. Most starts need few of them, and compiling is slow."""

import re
from typing import Any, cast


class _Later:
    def __init__(self, pattern: str | bytes, flags: int) -> None:
        self.pattern, self._flags = pattern, flags

    def __getattr__(self, name: str) -> Any:
        """Keep the method, so that later calls cost no more than those of a compiled pattern."""
        vars(self)[name] = found = getattr(re.compile(cast("Any", self.pattern), self._flags), name)
        return found


def compile_later[Text: (str, bytes)](pattern: Text, flags: int = 0) -> re.Pattern[Text]:
    """Return a stand-in for the pattern. Call its methods: the functions of ``re`` do not take it."""
    return cast("re.Pattern[Text]", _Later(pattern, flags))
