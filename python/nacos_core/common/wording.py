"""Sentences that name parameters and actions as data, and the readers who spell them.

A command, a Python program and an HTTP request give the same thing under different names. So a sentence never has
such a name in its text. It is a template string with a ``Parameter`` or an ``Action`` in that place::

    message = t"give the type with {Parameter('type')}, or run {action('changes undo', 'change-7')}"
    PYTHON.render(message)  # give the type with `type`, or run changes.undo("change-7")
    HTTP.render(message)    # give the type with --type, or run `nacos-core changes undo change-7`

Template strings nest, and may contain diagnostics and errors. A formatted string would lose their data. The reader
of the commands is in ``cli/shared/target.py``, and that of the console in ``console/src/api/diagnostics.ts``.
"""

import json
import shlex
from collections.abc import Callable, Iterable, Iterator
from string.templatelib import Interpolation, Template, convert
from typing import Final, Protocol

import msgspec

type Value = bool | int | str | tuple[str, ...] | None


class Parameter(msgspec.Struct, frozen=True, tag="parameter", tag_field="kind", omit_defaults=True):
    """Something that a caller gives: an argument in Python, an option of a command, a field in the console."""

    name: str
    """As Python names it."""
    value: Value | msgspec.UnsetType = msgspec.UNSET
    """The value to give; absent if the caller chooses it."""
    option: str = ""
    """How a command takes it, if that does not follow from the name and the value."""
    query: str = ""
    """How an HTTP request takes it, if the sentence is to say so."""


class Action(msgspec.Struct, frozen=True, tag="action", tag_field="kind", omit_defaults=True):
    """Something that a caller can do next."""

    command: str
    """The name of the command that does it, such as `changes undo`."""
    arguments: tuple[str, ...] = ()
    parameters: tuple[Parameter, ...] = ()
    rest: str = ""
    """Placeholders for the further arguments, such as `KEY VALUE`."""


type Part = str | Parameter | Action
type Parts = tuple[Part, ...]


class Worded(Protocol):
    """A diagnostic, or an error."""

    @property
    def parts(self) -> Parts:
        """Its whole sentence."""


type Message = Part | Parts | Template | Worded | BaseException


def action(command: str, /, *arguments: str, rest: str = "", **values: Value) -> Action:
    """Return an action whose parameters are the named arguments that are not None."""
    parameters = tuple(Parameter(name, value) for name, value in values.items() if value is not None)
    return Action(command, arguments, parameters, rest)


def to_parts(message: Message) -> Parts:
    """Return the texts, parameters and actions of a message. Adjacent texts are joined, and empty ones left out."""
    parts: list[Part] = []
    for each in _walk(message):
        if isinstance(each, str) and parts and isinstance(parts[-1], str):
            parts[-1] += each
        elif each:
            parts.append(each)
    return tuple(parts)


def keep_data(message: Message) -> Parts:
    """Return the parts of a message that is stored beside its text; none if the text says it all."""
    parts = to_parts(message)
    return () if all(isinstance(each, str) for each in parts) else parts


def _walk(message: object) -> Iterator[Part]:
    if isinstance(message, str | Parameter | Action):
        yield message
    elif isinstance(message, Template | tuple):
        for each in message:
            yield from _walk(each)
    elif isinstance(message, Interpolation):
        if message.conversion or message.format_spec:
            yield format(convert(message.value, message.conversion), message.format_spec)
        else:
            yield from _walk(message.value)
    elif isinstance(message, msgspec.Struct | BaseException) and hasattr(message, "parts"):  # not those of a path
        yield from message.parts
    else:
        yield str(message)


def join(separator: Part, messages: Iterable[Message]) -> Parts:
    """Return one message of several, as ``str.join`` does."""
    return to_parts(tuple(part for each in messages for part in (separator, *to_parts(each)))[1:])


def spell_option(parameter: Parameter, quote: Callable[[str], str] = shlex.quote) -> str:
    """Return a parameter as the user of a command types it."""
    flag, value = parameter.name.replace("_", "-"), parameter.value
    if parameter.option:
        return parameter.option
    if value is False:
        return f"--no-{flag}"
    if isinstance(value, tuple):
        return f"--{flag}={','.join(value)}"
    return f"--{flag}" if value in (msgspec.UNSET, None) or value is True else f"--{flag} {quote(str(value))}"


def spell_command(action: Action, quote: Callable[[str], str] = shlex.quote) -> str:
    """Return an action as a line for the shell."""
    arguments = [*map(quote, action.arguments), action.rest]
    options = [spell_option(each, quote) for each in action.parameters]
    looks_like_option = any(each.startswith("-") for each in action.arguments)
    words = (*options, "--", *arguments) if looks_like_option else (*arguments, *options)
    return " ".join(filter(None, ("nacos-core", action.command, *words)))


class Reader:
    """Renders messages for the sender of an HTTP request, and for the log of a node. Other readers derive from it.

    It names the options of commands, because the clients of 0.8.0 show these texts as they are.
    """

    def render(self, message: Message) -> str:
        """Return a message as text."""
        return message if isinstance(message, str) else "".join(map(self._spell, to_parts(message)))

    def _spell(self, part: Part) -> str:
        if isinstance(part, Parameter):
            return self.spell_parameter(part)
        return part if isinstance(part, str) else self.mention(part)

    def spell_parameter(self, parameter: Parameter) -> str:
        """Return how this reader gives a parameter."""
        return spell_option(parameter) + (f" (parameter {parameter.query})" if parameter.query else "")

    def spell_action(self, action: Action) -> str:
        """Return the line with which this reader takes an action."""
        return spell_command(action)

    def mention(self, action: Action) -> str:
        """Return an action as it stands within a sentence."""
        return f"`{self.spell_action(action)}`"


METHODS: Final = {
    "access report": "access.report",
    "ai grant": "ai.grant",
    "ai publish": "ai.publish",
    "ai set": "ai.update",
    "changes": "changes.list",
    "changes renew": "changes.renew",
    "changes show": "changes.get",
    "changes submit": "changes.submit",
    "changes undo": "changes.undo",
    "changes withdraw": "changes.withdraw",
    "cluster finish-upgrade": "cluster.finish_upgrade",
    "cluster list": "cluster.status",
    "cluster promote": "cluster.promote",
    "cluster resume": "cluster.resume",
    "cluster secret retire": "cluster.retire_secret",
    "cluster secret status": "cluster.secrets",
    "config apply": "config.apply",
    "config delivery": "config.delivery",
    "config export": "config.export_folder",
    "config get": "config.stored",
    "config gray list": "gray.list",
    "config gray start": "gray.start",
    "config gray stop": "gray.stop",
    "config history": "config.history",
    "config key set": "keys.set",
    "config plan": "config.plan",
    "config remove": "config.unset",
    "config set": "config.set",
    "doctor": "cluster.diagnose",
    "namespace add": "namespaces.create",
    "namespace list": "namespaces.list",
    "namespace protect": "namespaces.protect",
    "namespace unprotect": "namespaces.unprotect",
    "naming nearest": "naming.set_nearest",
    "naming share": "naming.share",
    "role limit": "roles.limit",
    "signing-key retire": "access.retire_key",
    "status": "cluster.overview",
    "token list": "tokens.list",
    "token remove": "tokens.remove",
    "user disable": "users.disable",
    "user password": "users.set_password",
    "user retire": "users.retire",
    "value extract": "values.extract",
    "value list": "values.list",
    "value set": "values.set",
    "value share": "values.share",
}
"""The method of the Python client for each command. Any other action is one for a shell, such as a login."""
_READ_INPUT: Final = ("user password", "value set")
"""These commands ask for what their methods take as a further argument."""
_NO_ARGUMENTS: Final = ("namespace", "template")
"""A client has one namespace, and its method for stored contents always returns the template."""


class _PythonReader(Reader):
    def spell_parameter(self, parameter: Parameter) -> str:
        name, value = parameter.name, parameter.value
        return f"`{name}`" if value is msgspec.UNSET else f"{name}={_spell_literal(value)}"

    def spell_action(self, action: Action) -> str:
        if action.command not in METHODS:
            return super().spell_action(action)
        named = [each for each in action.parameters if each.name not in _NO_ARGUMENTS]
        given = [*map(_spell_literal, action.arguments), *["..."] * bool(action.rest or action.command in _READ_INPUT)]
        given += (f"{each.name}=..." if each.value is msgspec.UNSET else self.spell_parameter(each) for each in named)
        return f"{METHODS[action.command]}({', '.join(given)})"

    def mention(self, action: Action) -> str:
        if action.command not in METHODS:
            return super().mention(action)
        places = (f" in the namespace {each.value}" for each in action.parameters if each.name == "namespace")
        return self.spell_action(action) + "".join(places)


def _spell_literal(value: Value) -> str:
    return json.dumps(value, ensure_ascii=False) if isinstance(value, str | tuple) else repr(value)


HTTP: Final = Reader()
PYTHON: Final = _PythonReader()
