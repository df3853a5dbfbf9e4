"""Runs the steps of a page."""

import re
import shlex
import time
from collections.abc import Callable
from pathlib import Path

from manual.outputs import Outputs
from manual.pages import PageError, Step, read_steps
from manual.shell import Shell, open_shell
from support.patience import PATIENCE_S, pause_after

_READY = re.compile(r"\bready in")  # not "address already in use"


def run_page(
    text: str,
    folder: Path,
    show: Callable[[str], None] | None = None,
    patience_s: float = PATIENCE_S,
    *,
    forks_commands: bool = False,
) -> None:
    """Run a page, and raise PageError at its first fault. With `show`, report all output and go on after faults."""
    steps = read_steps(text)
    with open_shell(folder, forks_commands=forks_commands) as shell:
        run = _Run(shell, show or (lambda _: None), patience_s)
        for step in steps:
            try:
                run.take(step)
            except PageError as error:
                if show is None:
                    raise PageError(f"line {step.line}: {step.text}\n{error}") from None
                show(f"!!! line {step.line}: {str(error).partition(_PAGE_SHOWS)[0]}")


_PAGE_SHOWS = "\n--- the page shows:\n"


class _Run:
    def __init__(self, shell: Shell, show: Callable[[str], None], patience_s: float) -> None:
        self._shell, self._show, self._patience_s = shell, show, patience_s
        self._outputs = Outputs()
        self._seen: dict[str, int] = {}
        """For each running command, the length of the output that earlier blocks have matched."""

    def take(self, step: Step) -> None:
        text = self._outputs.adapt(step.text)
        match step.kind:
            case "command":
                self._run_shown(step, text)
            case "background":
                self._show(f"$ {text}")
                self._start(step.name, text)
                self._await_lines(step.name, step.shown)
            case "output":
                self._show(f"[{step.name}]")
                self._await_lines(step.name, step.shown)
            case "file":
                path = shlex.quote(step.name)
                self._run_hidden(f'mkdir -p "$(dirname {path})"\nprintf %s {shlex.quote(text)} >{path}')
            case "run":
                self._run_hidden(text)
            case "wait":
                if not self._repeat(lambda: self._shell.run(text)[0] == 0):
                    raise PageError(f"the condition did not come true:\n{self._shell.run(text)[1]}")
            case "start":
                self._start(*text.split(maxsplit=1))
            case "ready":
                self._await_ready(text)
            case "serve":
                self._start("node", f"nacos-core serve {text}")
                self._await_ready("node")
            case "stop" | "kill":
                self._shell.signal(text, "INT" if step.kind == "stop" else "KILL")
                if not self._repeat(lambda: not self._shell.is_running(text)):
                    raise PageError(f"{text} did not end:\n{self._shell.output_of(text)}")
            case "varies":
                self._outputs.let_vary(step.text)

    def _run_shown(self, step: Step, command: str) -> None:
        code, output = 0, ""

        def attempt() -> bool:
            nonlocal code, output
            code, output = self._shell.run(command)
            compared = self._outputs.reorder(step.shown, output) if step.is_unordered else output
            return self._outputs.matches(step.shown, compared) and code == step.exit_code

        is_as_shown = self._repeat(attempt) if step.is_retried else attempt()
        self._show(f"$ {command}\n{output}".rstrip())
        if not is_as_shown:
            fault = "other output" if code == step.exit_code else f"exit code {code} instead of {step.exit_code}"
            raise _mismatch(fault, step.shown, output)

    def _run_hidden(self, commands: str) -> None:
        code, output = self._shell.run(commands, stops_at_error=True)
        if code:
            raise PageError(f"exit code {code} of a hidden command:\n{output}")

    def _start(self, name: str, command: str) -> None:
        self._shell.start(name, command)
        self._seen[name] = 0

    def _await_ready(self, name: str) -> None:
        if not self._await_output(name, lambda: bool(_READY.search(self._shell.output_of(name)))):
            raise PageError(f"{name} did not get ready:\n{self._shell.output_of(name)}")

    def _await_lines(self, name: str, shown: list[str]) -> None:
        def read() -> str:
            return self._shell.output_of(name)[self._seen[name] :]

        is_as_shown = self._await_output(name, lambda: self._outputs.matches(shown, read(), has_gaps=True))
        output = read()
        self._show(output.rstrip())
        if not is_as_shown:
            raise _mismatch("other output", shown, output)
        matched = ""
        for line in output.splitlines(keepends=True):
            if self._outputs.matches(shown, matched, has_gaps=True):
                break
            matched += line
        self._seen[name] += len(matched)

    def _await_output(self, name: str, is_there: Callable[[], bool]) -> bool:
        self._repeat(lambda: is_there() or not self._shell.is_running(name))
        return is_there()

    def _repeat(self, attempt: Callable[[], bool]) -> bool:
        began = time.monotonic()
        while not attempt():
            if time.monotonic() > began + self._patience_s:
                return False
            pause_after(began)
        return True


def _mismatch(fault: str, shown: list[str], output: str) -> PageError:
    return PageError(fault + _PAGE_SHOWS + "\n".join([*shown, "--- the command printed:", output]))
