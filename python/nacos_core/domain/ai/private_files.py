"""Recognizes the files of a folder that belong to its author, and must not reach the readers of a skill."""

import re
from typing import Final

_REPOSITORIES: Final = frozenset({".git", ".hg", ".svn"})
_SECRET_NAMES: Final = frozenset(
    {".envrc", ".netrc", "_netrc", ".pypirc", ".pgpass", ".git-credentials", ".dev.vars", ".ssh", ".aws", ".gnupg"}
    | {"id_rsa", "id_dsa", "id_ecdsa", "id_ed25519"}
)
_is_environment = re.compile(r"\.env([._~-].*)?|.*\.env").fullmatch
_is_sample = re.compile(r"(^|[._-])(example|sample|template|dist|schema)([._-]|$)").search
_has_secret = {
    ".npmrc": re.compile(rb"_(auth|authToken|password)\s*=\s*+(?!\$\{)").search,
    **dict.fromkeys((".pem", ".key"), re.compile(rb"PRIVATE KEY-----").search),
}
"""Files with these endings are often harmless, so their content decides."""


def is_of_repository(path: str) -> bool:
    """Return whether a path belongs to the history that a version control system keeps."""
    return not _REPOSITORIES.isdisjoint(path.lower().split("/"))


def is_secret(path: str, content: bytes = b"") -> bool:
    """Return whether a file or a folder is of a kind that holds credentials, such as ``.env``."""
    names = path.lower().split("/")
    if any(name in _SECRET_NAMES or (_is_environment(name) and not _is_sample(name)) for name in names):
        return True
    return any(names[-1].endswith(ending) and search(content) for ending, search in _has_secret.items())
