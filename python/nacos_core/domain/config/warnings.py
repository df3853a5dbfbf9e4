"""The wording of warnings about a write. The client words them too, for a server that sends no receipt."""

from nacos_core.common.names import Key


def describe_release(name: str) -> str:
    """Return that a gray release hides the one version that was written."""
    return f"the gray release {name} is running, and its clients do not get this version (see `config gray list`)"


def describe_release_of(key: Key, name: str) -> str:
    """Return that a gray release hides one of the versions that a change concerns."""
    return f"the gray release {name} of {'/'.join(key)} runs, and its clients keep its content"


def describe_unfilled(reference: str) -> str:
    """Return that a content with this reference is no template."""
    return f"clients get {reference} as it is written: --values fills it in, and --no-values confirms the text"


def describe_unenforced(data_id: str, why: str) -> str:
    """Return that a schema has no effect."""
    return f"the schema of {data_id} is stored, but not enforced: {why}"


def describe_syntax(data_id: str, type: str, verdict: str, why: str, *, outcome: str = "published") -> list[str]:
    """Return the warning for a ``ValidationResult``, if it needs one."""
    if verdict == "fits":
        return []
    problem = "is not valid" if verdict == "type" else "was not checked as"
    return [f"{outcome}, but {data_id} {problem} {type}: {why}"]
