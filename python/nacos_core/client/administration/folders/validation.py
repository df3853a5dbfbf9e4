"""Validates the contents of a plan with the program that a node uses, so a costly content cannot stop the command."""

from collections.abc import Sequence
from io import BytesIO

from nacos_core.client.threads import run_sync
from nacos_core.formats.validation import schema_protocol as protocol
from nacos_core.formats.validation.inherited import is_inherited
from nacos_core.formats.validation.schema import TYPES, Subject, ValidationResult, Verdict
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.system.helper_programs import NoInterpreter


async def find_invalid(subjects: Sequence[Subject]) -> list[tuple[Subject, ValidationResult, str]]:
    """Return the subjects that do not pass, each with verdict and reason."""
    found = [(each, ValidationResult.UNKNOWN, why) for each in subjects if (why := each.too_long)]
    subjects, results = [each for each in subjects if not each.too_long], list[Verdict]()
    while len(results) < len(subjects):
        results += await _check(subjects[len(results) :])
    found += [(subject, *result) for subject, result in zip(subjects, results, strict=True)]
    return [each for each in found if each[1] is not ValidationResult.FITS]


async def has_only_old_faults(type: str, old: str, new: str) -> bool:
    """Return whether a content that does not parse adds no fault to the one that it replaces."""
    if not (old and await find_syntax_error(type, old)):
        return False
    return old == new or await run_sync(is_inherited, type, old.encode(), new.encode(), abandon_on_cancel=True)


async def find_syntax_error(type: str, content: str) -> str:
    """Return why a content does not parse, or cannot be checked; empty if it parses. This needs no process."""
    subject = Subject("", "", "", type if type in TYPES else "", "", content.encode(), sets_schema=False)
    verdict, why = (ValidationResult.UNKNOWN, why) if (why := subject.too_long) else await _check_here(subject)
    return f"it cannot be checked, because {why}" if verdict is ValidationResult.UNKNOWN else why


async def _check_here(subject: Subject) -> Verdict:
    verdict, why = await run_sync(find_verdict, *protocol.list_arguments(subject), abandon_on_cancel=True)
    return ValidationResult(verdict), why


async def _check(subjects: Sequence[Subject]) -> list[Verdict]:
    """Return the results of one process, up to the subject at which it has ended."""
    program, requests = protocol.load_program(), b"".join(map(protocol.write_request, subjects))
    # Unlike ``anyio.run_process``, this keeps the output of a process that ends before it has read all requests.
    try:
        done = await run_sync(program.run_blocking, requests, protocol.choose_limits())
    except NoInterpreter:
        return [await _check_here(each) for each in subjects]
    except OSError as error:
        return [(ValidationResult.UNKNOWN, str(error))]
    results, answers = [], BytesIO(done.stdout)
    while head := answers.read(protocol.LENGTH_BYTES):
        results.append(protocol.read_answer(answers.read(int.from_bytes(head, "big"))))
    if len(results) < len(subjects):
        limit = protocol.explain_limit(done.returncode, protocol.allow_seconds(subjects[len(results)]))
        results.append((ValidationResult.UNKNOWN, limit or f"the validation process ended with code {done.returncode}"))
    return results
