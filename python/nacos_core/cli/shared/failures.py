"""Turns the errors of a command into a message and an exit code."""

from collections.abc import Callable, Mapping
from typing import Any

from nacos_core.cli.shared.credentials import ADMIN_VARIABLE
from nacos_core.cli.shared.exit_codes import DONE, INTERRUPTED, REFUSED, UNKNOWN, UNREACHABLE, USAGE, Finished
from nacos_core.cli.shared.printer import Printer
from nacos_core.client.errors import AccessDenied, NotSupported, Objected, ServerRefused, Unreachable
from nacos_core.common.names import namespace_of
from nacos_core.common.objections import list_lines, name_confirmation
from nacos_core.common.wording import Message, action
from nacos_core.errors import NacosCoreError, OutcomeUnknown, ParameterRefused, SettingsError


def run_reporting_errors(
    out: Printer, work: Callable[[], int | None], options: Mapping[str, Any], *, is_endless: bool = False
) -> int:
    """Run a command, and return its exit code. Its options may explain why a server has refused a name."""
    try:
        with out.noting_warnings():
            return work() or DONE
    except Finished as finished:
        return finished.code
    except KeyboardInterrupt:
        return DONE if is_endless else INTERRUPTED
    except BrokenPipeError:
        raise  # the reader of the pipe has closed it: ``cli`` handles this
    except SettingsError as error:
        out.note(*out.reader.render(error).split("\n  "))  # our own list of mistakes, unlike the texts of servers
        return USAGE
    except Objected as error:
        out.result({"objections": out.reword(error.objections)})
        for line in list_lines(error.objections):
            out.note(line)
        out.note(t"nothing was written. If it is no mistake, repeat it with {name_confirmation(error.codes)}")
        return REFUSED
    except UnicodeEncodeError:  # Python passes invalid UTF-8 as surrogates (PEP 383)
        out.note("an argument is not UTF-8")
        return USAGE
    except (NacosCoreError, OSError) as error:
        out.note(_explain(error, options if out.command.startswith(("config", "namespace")) else {}))
        return (
            UNREACHABLE if isinstance(error, Unreachable) else UNKNOWN if isinstance(error, OutcomeUnknown) else REFUSED
        )


def _explain(error: Exception, options: Mapping[str, Any]) -> Message:
    from nacos_core.domain.config.rules import check_key

    if isinstance(error, AccessDenied) and error.is_anonymous:
        remedy = t"give --username, or set {ADMIN_VARIABLE}, or run {action('login')}"
        return t"the server needs a login: {remedy} (it says: {error})"
    if isinstance(error, ServerRefused) and not isinstance(error, AccessDenied | NotSupported):
        try:
            check_key(namespace_of(options.get("namespace")), options.get("group") or "", options.get("data_id") or "")
        except ParameterRefused as refusal:
            return f"{str(error).rstrip('.')}: {refusal.detail}" if refusal.detail else error
    return error
