"""The labels with which a client introduces itself to a server (protocol/grpc.md section 2)."""

import re
import sys
from collections.abc import Mapping
from typing import Final

from nacos_core.common.names import INTERACTIVE_LABEL
from nacos_core.errors import SettingsError

_LABELS_COUNT_MAX: Final = 60
"""Servers keep 64 labels of a connection, and the client has some of its own."""
_APPLICATION_CHARACTERS_MAX: Final = 120
"""Servers drop a label of more than 512 bytes."""
_WORD: Final = re.compile(r"[A-Za-z0-9_.:-]{1,128}")
"""Names and values that the expression of a gray release can contain."""


def connection_labels(
    application: str | None, labels: Mapping[str, str] | None, *, is_person: bool = False
) -> dict[str, str]:
    """Return the labels for the setup of a connection. Those of the program get the prefix ``app_``, as in Java.

    Args:
        is_person: the client has the login of a person. One in a notebook or at a prompt of Python is a person's too.

    Raises:
        SettingsError: a server would drop a label, or no gray release could select it.
    """
    if labels is not None and not isinstance(labels, Mapping):
        raise SettingsError(f'labels must be a dict such as {{"zone": "a"}}, got {labels!r}')
    found = {}
    for name, value in (labels or {}).items():
        if not all(isinstance(each, str) and _WORD.fullmatch(each) for each in (name, value)):
            rule = "name and value are texts of 1 to 128 letters, digits and - _ . :"
            raise SettingsError(f"invalid label {name!r}: {value!r}: {rule}")
        found[f"app_{name}"] = value
    if len(found) > _LABELS_COUNT_MAX:
        raise SettingsError(f"{len(found)} labels are too many: the limit is {_LABELS_COUNT_MAX}")
    if application is not None:
        is_text = isinstance(application, str) and application.isprintable()
        if not is_text or not 0 < len(application) <= _APPLICATION_CHARACTERS_MAX:
            rule = f"use a text of 1 to {_APPLICATION_CHARACTERS_MAX} characters"
            raise SettingsError(f"invalid application {application!r}: {rule}")
        found["AppName"] = application
    if is_person or hasattr(sys, "ps1") or sys.flags.interactive:  # the kernels of IPython also set a prompt
        found[INTERACTIVE_LABEL] = "true"
    return found
