"""The two messages in which the questions and answers of all topics travel. Only ``topics.py`` builds them."""

from typing import Literal, TypeAlias

import msgspec

Kind: TypeAlias = Literal[
    "clients",
    "client",
    "published",
    "subscribed",
    "publishers",
    "subscribers",
    "config-listeners",
    "config-listened",
    "config-held",
]
Row: TypeAlias = tuple[str, ...]


class ClientQuery(msgspec.Struct, frozen=True, array_like=True, tag_field="question", tag="observe", gc=False):
    """A question to a member. An unknown kind would end the connection to an older one, so no kind may be added."""

    kind: Kind
    subject: tuple[str, ...]


class ClientQueryResult(msgspec.Struct, frozen=True, array_like=True, tag_field="answer", tag="observed", gc=False):
    """The answer of a member. It has no rows if the member does not know the topic."""

    rows: list[Row]


REQUESTS = (ClientQuery,)
RESPONSES = (ClientQueryResult,)
