"""Data that a migration copies, independent of the version and the kind of its source."""

import hashlib
from typing import Final, NamedTuple, TypeAlias

import msgspec

from nacos_core.domain.config.attributes import Attributes
from nacos_core.domain.config.rules import known_type
from nacos_core.errors import InvalidParameter
from nacos_core.formats.content_types import DEFAULT_TYPE, ENV_TYPE

Key: TypeAlias = tuple[str, str]
"""Group and data id, or group and name of a service."""
_DIGESTED: Final = (
    *("group", "data_id", "content", "type", "application", "description"),
    *("tags", "use", "effect", "schema", "encrypted_data_key"),
)
"""The order in the digests that state files contain. Later attributes follow, unless they are empty."""
ACCOUNT_KINDS: Final = ("permissions", "roles", "users")
REGISTRY_KINDS: Final = ("instances", "services")
ALL_KINDS: Final = (
    *(*ACCOUNT_KINDS, *REGISTRY_KINDS, "AI resources", "AI versions"),
    *("gray releases", "configurations", "quotas", "namespaces"),
)
"""The kinds of objects, in an order in which they can be removed."""
UNTOLD: Final = "untold"
"""Takes the place of a digest that a server does not tell. It matches every other one."""


def digest_of(*values: object) -> str:
    """Return a digest of plain values, whatever the order of their keys."""
    return hashlib.blake2b(msgspec.json.encode(values, order="sorted"), digest_size=12).hexdigest()


class Item(NamedTuple):
    """The identity of an object of any kind. Namespaces and accounts have no namespace."""

    kind: str
    namespace: str
    key: tuple[str, ...]

    @property
    def pair(self) -> Key:
        """Return the key of the configuration, service or AI resource that it is, or belongs to."""
        return self.key[0], self.key[1]

    @property
    def name(self) -> str:
        """Return its name in reports."""
        if not self.namespace:
            return (" of " if self.kind == "roles" else " ").join(self.key)
        path, rest = "/".join(filter(None, (self.namespace, *self.key[:2]))), self.key[2:]
        if self.kind == "instances":
            return f"{path} {rest[0]}:{rest[1]}"
        return f"{path} ({rest[0]})" if rest else path


class Namespace(msgspec.Struct, frozen=True):
    """A namespace. Clients name it by its id."""

    id: str
    name: str
    description: str = ""
    config_count: int = 0

    def item(self) -> Item:
        """Return its identity."""
        return Item("namespaces", "", (self.id,))

    def digest(self) -> str:
        """Return a digest of name and description."""
        return digest_of(self.name or self.id, self.description)


class Config(Attributes, frozen=True):
    """A configuration with all attributes. Missing ones are empty."""

    group: str
    data_id: str
    content: str
    type: str = ""
    encrypted_data_key: str = ""

    @property
    def key(self) -> Key:
        """Return group and data id."""
        return self.group, self.data_id

    def digest(self) -> str:
        """Return a digest of content and attributes. Equal configurations of different servers have the same one."""
        tags = ",".join(sorted(split_tags(self.tags)))
        type = stored_type(self.type).replace(ENV_TYPE, DEFAULT_TYPE)  # other servers store it as text
        same = msgspec.structs.replace(self, tags=tags, type=type)
        fields = {name: value for name, value in msgspec.structs.asdict(same).items() if value or name in _DIGESTED}
        return hashlib.blake2b(msgspec.msgpack.encode(dict.fromkeys(_DIGESTED) | fields), digest_size=12).hexdigest()


class DecryptedConfig(Config, frozen=True):
    """A configuration that the encryption plugin of Nacos has decrypted. Clients could not read a copy of it."""


class FinishedConfig(Config, frozen=True):
    """A template with its values filled in."""


class Listed(NamedTuple):
    """A configuration in a list, without its content."""

    id: str
    md5: str
    stamp: str
    """Changes with each change of the configuration. Empty if the server does not list the time of the last change."""
    doubt: str = ""
    """Why it is neither copied nor replaced."""


class Gray(msgspec.Struct, frozen=True):
    """A gray release."""

    group: str
    data_id: str
    name: str
    kind: str
    """beta, tag, label or percent."""
    rule: str
    priority: int
    content: str
    encrypted_data_key: str = ""
    is_template: bool = False

    def item(self, namespace: str) -> Item:
        """Return its identity."""
        return Item("gray releases", namespace, (self.group, self.data_id, self.name))

    def digest(self) -> str:
        """Return a digest of rule and content."""
        priority = self.priority if self.kind in ("label", "percent") else 0
        return digest_of(self.kind, self.rule, self.content, priority, *(["template"] if self.is_template else []))


class Quota(msgspec.Struct, frozen=True):
    """Limits of a namespace, or of a group if ``group`` is not empty. 0: the default."""

    namespace: str
    group: str
    count_max: int
    bytes_max: int

    def digest(self) -> str:
        """Return a digest of the limits."""
        return digest_of(self.count_max, self.bytes_max)


class Cluster(msgspec.Struct, frozen=True):
    """Settings of a cluster of a service."""

    health_checker: dict[str, object]
    check_port: int = 80
    uses_instance_port: bool = True
    metadata: dict[str, str] = {}


class Instance(msgspec.Struct, frozen=True):
    """An instance of a service."""

    ip: str
    port: int
    cluster: str = "DEFAULT"
    weight: float = 1.0
    enabled: bool = True
    healthy: bool = True
    ephemeral: bool = True
    metadata: dict[str, str] = {}

    @property
    def place(self) -> tuple[str, int, str]:
        """Return address and cluster."""
        return self.ip, self.port, self.cluster

    def item(self, namespace: str, service: Key) -> Item:
        """Return its identity."""
        return Item("instances", namespace, (*service, self.ip, str(self.port), self.cluster))

    def digest(self) -> str:
        """Return a digest of the attributes that a registration sets."""
        return digest_of(float(self.weight), self.enabled, self.ephemeral, self.metadata)


class Service(msgspec.Struct, frozen=True):
    """A service with its settings."""

    group: str
    name: str
    threshold: float = 0.0
    metadata: dict[str, str] = {}
    selector: tuple[str, str] = ("none", "")
    """Type and expression."""
    ephemeral: bool = True
    clusters: dict[str, Cluster] = {}

    @property
    def key(self) -> Key:
        """Return group and name."""
        return self.group, self.name


class Accounts(msgspec.Struct):
    """Users, their roles and the permissions of roles."""

    users: dict[str, str] = {}
    """Password hash by name. It is empty if the source does not tell it."""
    bindings: list[tuple[str, str]] = []
    """Pairs of role and user."""
    permissions: list[tuple[str, str, str]] = []
    """Role, resource and action."""
    has_all_users: bool = False
    """No users means that there are none. A dump may just lack their table."""

    def lacks(self, user: str) -> bool:
        """Return whether a user does not exist. Nacos keeps the roles of a removed one."""
        return user not in self.users and (self.has_all_users or bool(self.users))

    def keys_of(self, kind: str) -> list[tuple[str, ...]]:
        """Return the users, the permissions, or the roles of existing users."""
        if kind == "users":
            return [(user,) for user in self.users]
        if kind == "roles":
            return [(role, user) for role, user in self.bindings if not self.lacks(user)]
        return list(self.permissions)

    def digest_password(self, user: str) -> str:
        """Return a digest that changes with the password of a user, or ``UNTOLD``."""
        return digest_of(self.users[user]) if self.users[user] else UNTOLD


class Event(msgspec.Struct, frozen=True):
    """An earlier version of a configuration."""

    content: str
    type: str = ""


class Row(NamedTuple):
    """A row of a table, with the names of its columns. One without columns says that the table exists."""

    table: str
    columns: tuple[str, ...]
    values: list[str | None]


class Remark(NamedTuple):
    """Something that a source has or lacks, and that the report must name."""

    kind: str
    """The kind under which the report refuses it. Empty: it is only a note."""
    name: str
    reason: str
    namespace: str = ""
    """Empty if the remark concerns every run."""
    storage: frozenset[Key] = frozenset()
    """The configurations that hold a refused AI resource. They stay behind with it."""


NO_CHECKER: Final = {"type": "NONE"}


def is_from_template(config: Config) -> bool:
    """Return whether the server has a configuration as a template."""
    return bool(config.values) or isinstance(config, FinishedConfig)


def stored_type(name: str) -> str:
    """Return a type as servers store it. Nacos up to 2.4 kept any text that came over gRPC, such as ``yml``."""
    try:
        return known_type(name)
    except InvalidParameter:
        return DEFAULT_TYPE


def split_tags(tags: str) -> set[str]:
    """Return the tags of a text with commas."""
    return {tag for part in tags.split(",") if (tag := part.strip())}
