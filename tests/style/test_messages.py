"""Messages name parameters and actions as data, so that no reader is told the spelling of another one."""

import ast
import re
from functools import cache
from importlib import import_module

import click
import pytest

from nacos_core.cli.catalog import TOOLS
from nacos_core.common.wording import METHODS
from nacos_core.settings import OPTIONS
from support.paths import ROOT

PACKAGE = ROOT / "python" / "nacos_core"
ONLY_FOR_COMMANDS = ("cli/", "container/", "migration/", "client/any_server/default_namespace.py", "client/tls.py")
"""The last one is told the names by its caller."""
FOR_OPERATORS = {
    "features/backup/restoration.py": "`restore` is only a command",
    "node/healing.py": "it names the commands that repair a folder, which have no methods",
}
OF_SERVERS = {each.flag for each in OPTIONS}


def walk_commands(command, path):
    yield path, command
    if isinstance(command, click.Group):
        for name in command.commands:
            yield from walk_commands(command.commands[name], f"{path} {name}")


@cache
def list_commands():
    return {
        path: each for name, module in TOOLS.items() for path, each in walk_commands(import_module(module).main, name)
    }


@cache
def read_sources():
    return {path.relative_to(PACKAGE).as_posix(): ast.parse(path.read_text()) for path in PACKAGE.rglob("*.py")}


def find_signature(method):
    """Return the signature of a method of the client, as the manual has it."""
    _, _, rest = (ROOT / "docs/reference/api.md").read_text().partition(f"\nclient.{method}(")
    return rest.partition("```")[0]


def is_call(node, *names):
    return isinstance(node, ast.Call) and ast.unparse(node.func) in names


def list_texts(tree):
    """Yield the texts of a tree, apart from docstrings and the spellings of parameters."""
    if not (is_call(tree, "Parameter") or (isinstance(tree, ast.Expr) and isinstance(tree.value, ast.Constant))):
        if isinstance(tree, ast.Constant) and isinstance(tree.value, str):
            yield tree
        for each in ast.iter_child_nodes(tree):
            yield from list_texts(each)


def find_options(tree, options):
    """Return the options in sentences. A text that is only options is a command line of another program."""
    sentences = (each for each in list_texts(tree) if re.search(r"(?:^| )[a-zA-Z`(]\S* | [a-z(]", each.value))
    found = ((it.lineno, name) for it in sentences for name in re.findall(r"(?<![\w-])--[a-z][a-z-]*", it.value))
    return [f"{line}: {name}" for line, name in found if name in options]


def test_no_message_outside_the_commands_names_one_of_their_options():
    of_commands = {
        name for each in list_commands().values() for it in each.params for name in it.opts + it.secondary_opts
    }
    found = {
        path: find_options(tree, of_commands - OF_SERVERS)
        for path, tree in read_sources().items()
        if not path.startswith(ONLY_FOR_COMMANDS)
    }
    assert {path: each for path, each in found.items() if each and path not in FOR_OPERATORS} == {}
    assert [path for path in FOR_OPERATORS if not found[path]] == []


def test_no_error_of_a_start_names_an_option():
    """A program that embeds a node gets these."""
    found = {
        f"{path}:{each}"
        for path, tree in read_sources().items()
        if not path.startswith(ONLY_FOR_COMMANDS)
        for node in ast.walk(tree)
        if is_call(node, "SettingsError", "StartError", "WrongAddress")
        for each in find_options(node, OF_SERVERS)
    }
    assert found == set()


def test_no_formatted_string_loses_the_data_of_a_message():
    found = [
        f"{path}:{node.lineno}"
        for path, tree in read_sources().items()
        for node in ast.walk(tree)
        if isinstance(node, ast.FormattedValue) and is_call(node.value, "Parameter", "action", "Action", "join")
    ]
    assert found == []


def test_each_action_is_a_command_with_these_options():
    calls = [node for tree in read_sources().values() for node in ast.walk(tree) if is_call(node, "action")]
    named = [(it.args[0].value, it.keywords) for it in calls if it.args and isinstance(it.args[0], ast.Constant)]
    assert len(named) > 50
    for name, keywords in named:
        options = {option for each in list_commands()[name].params for option in each.opts}
        given = {each.arg for each in keywords} - {"rest"}
        assert {f"--{each.replace('_', '-')}" for each in given} <= options, name
        if name in METHODS:
            assert all(f"{each}:" in find_signature(METHODS[name]) for each in given - {"namespace", "template"}), name


@pytest.mark.parametrize(("command", "method"), METHODS.items())
def test_python_reader_names_a_method_for_a_command(command, method):
    assert command in list_commands()
    assert find_signature(method)
