"""The form in which all parts of a node report trouble to operators."""

import msgspec

from nacos_core.common.wording import HTTP, Message, Parts, keep_data


class Trouble(msgspec.Struct, frozen=True):
    """A fault that operators should know. ``/health``, ``doctor``, the console and the metrics show the same text."""

    kind: str
    """A fixed name from ``trouble_kinds``. A newer member may report others."""
    text: str
    """The problem and its remedy. It is a label of a metric and needs no login: no counters, and no input."""
    members: tuple[str, ...] = ()
    """Addresses of the members that the text names."""
    stops_serving: bool = False
    """The node refuses all clients while this trouble lasts."""
    origin: str = ""
    """Address of the member that has reported it; empty for this node."""
    detailed_text: str = ""
    """The text with input of clients. The console and the commands show it if the node has no logins at all."""
    arguments: tuple[tuple[str, str], ...] = ()
    """The names and values of the variable parts of the text, for translations. They are as public as the text."""
    detailed_arguments: tuple[tuple[str, str], ...] = ()
    """The same for the detailed text."""
    text_parts: Parts = ()
    """The text with its actions as data; empty if it names none."""

    @classmethod
    def of(cls, kind: str, message: Message, members: tuple[str, ...] = ()) -> Trouble:
        """Build one whose message names actions, so that a command can suggest them with its target."""
        return cls(kind, HTTP.render(message), members, text_parts=keep_data(message))

    def reword(self, message: Message) -> Trouble:
        """Return a copy with another message."""
        return msgspec.structs.replace(self, text=HTTP.render(message), text_parts=keep_data(message))

    @property
    def parts(self) -> Parts:
        """Its text as a message."""
        return self.text_parts or (self.text,)
