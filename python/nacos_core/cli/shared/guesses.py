"""The right command for the words that people guess. These are hints: each command keeps its one name."""

from typing import Final

_SEARCH: Final = "`nacos-core config list --content TEXT` searches contents, and `config list 'PART*'` names"
_LOGIN: Final = "`nacos-core login URL --context NAME` saves a context"
_CONTEXTS: Final = "`nacos-core context list` shows the current context with its server, namespace and user"
_KEY_SET: Final = "`nacos-core config key set DATA_ID KEY VALUE` changes one key"
_KEY_GET: Final = "`nacos-core config key get DATA_ID KEY` prints one key"
_SET: Final = "`nacos-core config set DATA_ID --file FILE` publishes a file"
_USE: Final = "`nacos-core context use NAME -n NAMESPACE` chooses the context and its namespace"
_GRANT: Final = "`nacos-core role add ROLE USER` gives a role, and `permission add ROLE 'shop:*:*' r` a permission"

_UNKNOWN: Final = {
    "": {
        "grep search find": _SEARCH,
        "whoami contexts current": _CONTEXTS,
        "keys": "`nacos-core config key list DATA_ID` lists the keys of a configuration",
        "put": _SET,
        "log logs audit": "`nacos-core changes` lists the latest changes",
        "health": "`nacos-core status` shows what needs attention, and `doctor` checks the way to the server",
    },
    "config": {
        "grep search find": _SEARCH,
        "add create new put publish upload push": _SET,
        "show cat read": "`nacos-core config get DATA_ID` prints a content",
        "log versions": "`nacos-core config history DATA_ID` lists the versions",
        "revert restore": "`nacos-core config history DATA_ID` lists the changes, and `changes undo ID` takes one back",
        "load sync": "`nacos-core config apply DIR` publishes a folder, and `config import FILE` an archive",
        "listeners clients": "`nacos-core config delivery DATA_ID` lists the listeners",
        "unset": "`nacos-core config key remove DATA_ID KEY` removes a key, and `config remove DATA_ID` all of them",
    },
    "config key": {"add create put edit": _KEY_SET, "show": _KEY_GET, "grep search find": _SEARCH},
    "context": {"add create new save": _LOGIN, "set switch select": _USE, "show current get": _CONTEXTS},
    "key": {
        "set add put": f"{_KEY_SET}. `key` manages the keys that encrypt stored data",
        "get show": f"{_KEY_GET}. `key` manages the keys that encrypt stored data",
        "list ls remove rm delete unset history": "`nacos-core config key --help` lists the commands for the keys of "
        "a configuration. `key` manages the keys that encrypt stored data",
    },
    "naming": {"undrain resume": "`nacos-core naming drain ADDRESS --undo` brings drained instances back"},
    "namespace": {"use set switch select": _USE},
    "user": {"grant role roles permission": _GRANT, "whoami current": _CONTEXTS},
}
"""By group and by words."""
MEANT_OPTIONS: Final = {"--search": "--content", "--grep": "--content"}
_SURPLUS: Final = {
    "config set": _KEY_SET,
    "config history": "`nacos-core config key history DATA_ID KEY` lists the changes of one key",
    "config remove": "`nacos-core config key remove DATA_ID KEY` removes one key",
}
_DRY_RUNS: Final = {
    "config apply": "`nacos-core config plan FOLDER` shows what it would change",
    "config set": "`nacos-core config key set DATA_ID KEY VALUE --dry-run` checks the change of one key",
}
_MISSING: Final = {
    ("config diff", "OLD"): "`nacos-core config history DATA_ID` lists the changes, and `config compare` compares "
    "namespaces",
    ("config rollback", "EVENT"): "`nacos-core config history DATA_ID` lists the changes",
}


def hint_at_command(path: str, word: str) -> str:
    """Return the hint for an unknown command of a group, to follow the error; an empty text if there is none."""
    hints = _UNKNOWN.get(_shorten(path), {})
    return next((f"; {text}" for words, text in hints.items() if word in words.split()), "")


def hint_at_surplus(path: str) -> str:
    """Do as ``hint_at_command`` for too many arguments."""
    return f"; {text}" if (text := _SURPLUS.get(_shorten(path))) else ""


def hint_at_dry_run(path: str) -> str:
    """Do as ``hint_at_command`` for a command without the option `--dry-run`."""
    return f"; {_DRY_RUNS.get(_shorten(path), 'this command has no dry run')}"


def hint_at_missing(path: str, name: str) -> str:
    """Do as ``hint_at_command`` for a missing argument."""
    return f": {text}" if (text := _MISSING.get((_shorten(path), name))) else ""


def _shorten(path: str) -> str:
    return path.removeprefix("nacos-core").strip()
