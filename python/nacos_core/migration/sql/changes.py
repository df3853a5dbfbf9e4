"""Statements that change rows: INSERT, REPLACE, UPDATE, DELETE and COPY. Each function starts after the table."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from nacos_core.migration.sql.session import Scope, Session
from nacos_core.migration.sql.syntax import (
    DEFAULT,
    INSERTED,
    Call,
    Column,
    Expression,
    parse_alias,
    parse_filter,
    parse_list,
    parse_query,
    parse_value,
)
from nacos_core.migration.sql.tables import Fields, Table
from nacos_core.migration.sql.tokens import Token, Tokens, read_copied
from nacos_core.migration.sql.values import NotUnderstood, Unknown, Value

type Assignments = list[tuple[str, Expression]]


class _OnConflict(NamedTuple):
    """The action of an INSERT for a row whose key exists."""

    action: str
    """fail, ignore, replace or update."""
    keys: Sequence[Sequence[str]]
    assignments: Sequence[tuple[str, Expression]] = ()
    where: Expression = 1
    names: tuple[str, str] = ("", INSERTED)
    """Names of the existing and of the new row."""


def insert(session: Session, table: Table, tokens: Tokens, action: str) -> None:
    """Run an INSERT or a REPLACE. ``action``: fail, ignore or replace."""
    alias = tokens.name().lower() if tokens.take("AS") else table.name
    has_columns = tokens.peek().key == "(" and tokens.peek(1).key != "SELECT"
    columns = tokens.columns() if has_columns else []
    tokens.take("OVERRIDING", "SYSTEM", "VALUE")
    rows: list[list[Value]] = []
    is_query = False
    if tokens.take("SET"):
        assignments = _parse_assignments(tokens)
        columns, rows = [name for name, _ in assignments], [[session.evaluate(value) for _, value in assignments]]
    elif tokens.take_any("VALUES", "VALUE"):
        columns = columns or _all_columns(table)
        while not rows or tokens.take(","):
            tokens.take("ROW")
            rows.append(tokens.take_plain_row() or _evaluate_row(session, table, columns, parse_list(tokens)))
    else:
        is_query = True
        rows = [[value for _, value in row] for row in session.select(parse_query(tokens))]
    conflict = _parse_conflict(tokens, _OnConflict(action, list(table.keys.values()), names=(alias, INSERTED)))
    _expect_end(tokens)
    generated_count = _add_rows(session, table, columns or _all_columns(table), rows, conflict)
    # MySQL reserves more ids than it needs if it cannot tell their number in advance.
    table.has_gaps |= generated_count > 0 and (is_query or generated_count < len(rows))


def _evaluate_row(session: Session, table: Table, columns: Sequence[str], row: Sequence[Expression]) -> list[Value]:
    """Return the values of a row. In MySQL, a value may use the columns before it, as ``MD5(content)`` does."""
    values: list[Value] = []
    for each in row:
        scope: Scope = ()
        if isinstance(each, Call) or (isinstance(each, Column) and not each.is_text_otherwise):
            scope = [(table.name, dict(zip(columns, values, strict=False)))]
        values.append(session.evaluate(each, scope))
    return values


def copy(session: Session, table: Table, tokens: Tokens, lines: Iterable[str]) -> None:
    """Run a COPY with the lines that follow it."""
    columns = tokens.columns() if tokens.peek().key == "(" else _all_columns(table)
    tokens.expect("FROM", "STDIN")
    tokens.expect_end()
    rows = ([read_copied(each) for each in line.split("\t")] for line in lines)
    _add_rows(session, table, columns, rows, _OnConflict("fail", list(table.keys.values())))


def _all_columns(table: Table) -> list[str]:
    if not table.columns:
        raise NotUnderstood("the file does not name the columns: dump it with CREATE TABLE or --complete-insert")
    return list(table.columns)


def _parse_assignments(tokens: Tokens) -> Assignments:
    found: Assignments = []
    while not found or tokens.take(","):
        column = tokens.path()[-1].lower()
        tokens.expect("=")
        found.append((column, parse_value(tokens)))
    return found


def _parse_conflict(tokens: Tokens, usual: _OnConflict) -> _OnConflict:
    if tokens.take("AS"):
        usual = usual._replace(names=(usual.names[0], tokens.name().lower()))
    if tokens.take("ON", "DUPLICATE", "KEY", "UPDATE"):
        return usual._replace(action="update", assignments=_parse_assignments(tokens))
    if not tokens.take("ON", "CONFLICT"):
        return usual
    if tokens.peek().key == "(":
        usual = usual._replace(keys=[tokens.columns()])
    if tokens.take("DO", "NOTHING"):
        return usual._replace(action="ignore")
    tokens.expect("DO", "UPDATE", "SET")
    return usual._replace(action="update", assignments=_parse_assignments(tokens), where=parse_filter(tokens)[0])


def _expect_end(tokens: Tokens) -> None:
    if not tokens.take("RETURNING"):
        tokens.expect_end()


def _add_rows(
    session: Session, table: Table, columns: Sequence[str], rows: Iterable[list[Value]], conflict: _OnConflict
) -> int:
    """Add rows. Return the number of those without an id."""
    table.named_columns.update(columns)
    keeps_zero = session.is_postgresql or "NO_AUTO_VALUE_ON_ZERO" in str(session.variables["@@sql_mode"]).upper()
    no_ids = (None,) if keeps_zero else (None, 0)
    if conflict.action == "fail" and not table.columns:  # the ids of a table without a definition are only a guess
        conflict = conflict._replace(keys=[key for key in conflict.keys if tuple(key) != (table.generated,)])
    omitted = {name: table.convert(name, table.default_of(name)) for name in table.stored if name not in columns}
    generated_count = 0
    for values in rows:
        if len(values) != len(columns):
            raise NotUnderstood(f"a row has {len(values)} values for {len(columns)} columns")
        row = omitted | {
            name: table.convert(name, table.default_of(name) if value is DEFAULT else value)
            for name, value in zip(columns, values, strict=True)
            if name in table.stored
        }
        lacks_id = table.generated in row and row[table.generated] in no_ids
        if lacks_id:
            row[table.generated] = None
        generated_count += lacks_id
        others = table.conflicts(row, conflict.keys, is_expected=conflict.action != "fail")
        if not others or conflict.action == "replace":
            for number in others:
                table.remove(number)
            table.add(row)
            continue
        table.has_gaps |= lacks_id
        if conflict.action == "fail":
            raise NotUnderstood("the database would refuse it, because a row with the same key exists")
        if conflict.action == "update":
            if others[1:]:
                raise NotUnderstood("a row has the keys of two others, and the database decides which one it changes")
            inserted = [(conflict.names[1], row), (INSERTED, row)]
            if session.holds(conflict.where, [(conflict.names[0], table.get(others[0])), *inserted]):
                changed = _assign(session, table, conflict.names[0], others[0], conflict.assignments, inserted)
                _store(table, others[0], changed)
    return generated_count


def _assign(
    session: Session,
    table: Table,
    alias: str,
    number: int,
    assignments: Sequence[tuple[str, Expression]],
    outer: Scope = (),
) -> Fields:
    """Return a changed row. In MySQL an assignment sees those before it; in PostgreSQL it sees the old row."""
    old = table.get(number)
    new = dict(old)
    for column, expression in assignments:
        if column not in table.stored:
            continue
        value = session.evaluate(expression, [(alias, old if session.is_postgresql else new), *outer])
        if not session.dialect.name and value != session.evaluate(expression, [(alias, old), *outer]):
            value = Unknown("databases differ in the order of assignments: add --dialect")
        new[column] = table.convert(column, table.default_of(column) if expression is DEFAULT else value)
    return new


def _store(table: Table, number: int, row: Fields) -> None:
    old = table.get(number)
    keys = [key for key in table.keys.values() if any(row.get(name) != old.get(name) for name in key)]
    if set(table.conflicts(row, keys)) - {number}:
        raise NotUnderstood("the database would refuse it, because a row with the same key exists")
    table.replace(number, row)


def update(session: Session, table: Table, tokens: Tokens) -> bool:
    """Run an UPDATE of one table. Return False if it was meant for rows that the table does not have."""
    alias = parse_alias(tokens) or table.name
    tokens.expect("SET")
    assignments = _parse_assignments(tokens)
    is_needed = any(table.is_needed(column) for column, _ in assignments)
    try:
        where, limit = parse_filter(tokens)
        _expect_end(tokens)
        numbers = session.matching(table, alias, where, limit)
    except NotUnderstood as error:
        if is_needed or any(each.key in ("INTO", "UPDATE", "DELETE") for each in _all_tokens(tokens)[1:]):
            raise
        for column, _ in assignments:
            table.set_all(column, Unknown(f"it depends on an earlier change of {column}: {error}"))
        return True
    # Subqueries see the table as it was before the statement.
    for number, row in [(each, _assign(session, table, alias, each, assignments)) for each in numbers]:
        _store(table, number, row)
    return bool(numbers) or not is_needed


def _all_tokens(tokens: Tokens) -> list[Token]:
    """Return the tokens of the whole statement. They show a next one that lacks the semicolon before it."""
    tokens.at = 0
    return tokens.skip_to(())


def delete(session: Session, table: Table, tokens: Tokens) -> None:
    """Run a DELETE from one table."""
    alias = parse_alias(tokens) or table.name
    if tokens.is_at_end():
        table.clear()
        return
    where, limit = parse_filter(tokens)
    _expect_end(tokens)
    for number in session.matching(table, alias, where, limit):
        table.remove(number)
