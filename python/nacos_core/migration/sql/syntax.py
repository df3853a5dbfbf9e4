"""Parses expressions and simple queries. A part that cannot be parsed becomes an ``Unknown`` value."""

from dataclasses import dataclass, field
from typing import Final

from nacos_core.migration.sql.statements import MYSQL, POSTGRESQL
from nacos_core.migration.sql.tokens import Tokens
from nacos_core.migration.sql.values import NotUnderstood, Unknown, Value


@dataclass(slots=True)
class Column:
    """A column. ``table`` is empty if the name has no qualifier."""

    table: str
    name: str
    is_text_otherwise: bool = False
    """The name is in double quotes, and the dialect is unknown."""


@dataclass(slots=True)
class Variable:
    """A variable, with ``@`` or ``@@`` in its name."""

    name: str


@dataclass(slots=True)
class Call:
    """A function or an operator with its arguments."""

    name: str
    arguments: list[Expression]


@dataclass(slots=True)
class Query:
    """A SELECT from at most one table."""

    items: list[tuple[str, Expression]] = field(default_factory=list)
    """Names and values of the columns. Empty for ``*``."""
    source: list[str] | Query | None = None
    alias: str = ""
    where: Expression = 1
    limit: int | None = None
    into: list[str] = field(default_factory=list)
    """Variables that get the result."""
    rest: Query | None = None
    """The query after UNION ALL."""


type Expression = Value | Column | Variable | Call | Query

INSERTED: Final = "excluded"
"""Qualifier of the row that an INSERT could not add."""
DEFAULT: Final = Unknown("DEFAULT is used in an expression")
_ENDS: Final = frozenset(
    (",", ")", "AS", "FROM", "WHERE", "INTO", "UNION", "ON", "ORDER", "GROUP", "LIMIT", "RETURNING", "SET", "JOIN")
)
_CONSTANTS: Final[dict[str, Value]] = {"NULL": None, "TRUE": 1, "FALSE": 0, "DEFAULT": DEFAULT}
_TEXT_TYPES: Final = frozenset(("TEXT", "VARCHAR", "CHARACTER VARYING", "CHAR", "CLOB", "BPCHAR"))
_NUMBER_TYPES: Final = frozenset(("INT", "INT4", "INT8", "INTEGER", "BIGINT", "SIGNED", "UNSIGNED"))
_UTF8: Final = ("UTF8", "UTF8MB3", "UTF8MB4")
_PREFIXES: Final = frozenset(("N", "_BINARY", *(f"_{name}" for name in _UTF8)))


def parse_value(tokens: Tokens) -> Expression:
    """Take an expression up to the next comma or clause."""
    start = tokens.at
    try:
        expression = _parse_or(tokens)
        if not _is_end(tokens) and not (tokens.is_at_name() and _is_end(tokens, 1)):  # a name may follow without AS
            tokens.fail()
        return expression
    except NotUnderstood as error:
        tokens.at = start
        tokens.skip_to(_ENDS)
        return Unknown(str(error))


def _is_end(tokens: Tokens, ahead: int = 0) -> bool:
    return tokens.peek(ahead).key in _ENDS or tokens.peek(ahead).kind == "end"


def parse_list(tokens: Tokens) -> list[Expression]:
    """Take expressions in parentheses."""
    tokens.expect("(")
    found: list[Expression] = []
    while not tokens.take(")"):
        if found:
            tokens.expect(",")
        found.append(parse_value(tokens))
    return found


def parse_alias(tokens: Tokens) -> str:
    """Take the second name of a table or a column, if there is one."""
    return tokens.name().lower() if tokens.take("AS") or (tokens.is_at_name() and not _is_end(tokens)) else ""


def parse_filter(tokens: Tokens) -> tuple[Expression, int | None]:
    """Take WHERE and LIMIT."""
    where = parse_value(tokens) if tokens.take("WHERE") else 1
    if not tokens.take("LIMIT"):
        return where, None
    limit = tokens.peek().value
    if not isinstance(limit, int):
        tokens.fail()
    tokens.next()
    return where, limit


def parse_query(tokens: Tokens) -> Query:
    """Take a SELECT, also in parentheses."""
    if tokens.take("("):
        query = parse_query(tokens)
        tokens.expect(")")
        return query
    tokens.expect("SELECT")
    query = Query()
    if tokens.peek().key == "DISTINCT":
        tokens.fail()
    if not tokens.take("*"):
        while not query.items or tokens.take(","):
            value = parse_value(tokens)
            query.items.append((parse_alias(tokens) or (value.name if isinstance(value, Column) else ""), value))
    _parse_into(tokens, query)
    if tokens.take("FROM") and not tokens.take("DUAL"):
        query.source = parse_query(tokens) if tokens.peek().key == "(" else tokens.path()
        query.alias = parse_alias(tokens) or (query.source[-1].lower() if isinstance(query.source, list) else "")
    query.where, query.limit = parse_filter(tokens)
    _parse_into(tokens, query)
    if query.limit is None and tokens.take("UNION", "ALL"):
        query.rest = parse_query(tokens)
        if query.rest.limit is not None:
            raise NotUnderstood("LIMIT follows UNION")
    return query


def _parse_into(tokens: Tokens, query: Query) -> None:
    if tokens.take("INTO"):
        while not query.into or tokens.take(","):
            if tokens.peek().kind != "variable":
                tokens.fail()
            query.into.append(str(tokens.next().value))


def _parse_or(tokens: Tokens) -> Expression:
    parts = [_parse_and(tokens)]
    while tokens.take("OR"):
        parts.append(_parse_and(tokens))
    return Call("OR", parts) if parts[1:] else parts[0]


def _parse_and(tokens: Tokens) -> Expression:
    parts = [_parse_comparison(tokens)]
    while tokens.take("AND"):
        parts.append(_parse_comparison(tokens))
    return Call("AND", parts) if parts[1:] else parts[0]


def _parse_comparison(tokens: Tokens) -> Expression:
    if tokens.take("NOT"):
        return Call("NOT", [_parse_comparison(tokens)])
    left = _parse_sum(tokens)
    key = tokens.peek().key
    if key in ("=", "<", ">", "<=", ">=", "<>", "!="):
        tokens.next()
        is_negated = key in ("<>", "!=")
        found = Call("=" if is_negated else key, [left, _parse_sum(tokens)])
    elif tokens.take("IS"):
        is_negated = tokens.take("NOT")
        tokens.expect("NULL")
        found = Call("IS NULL", [left])
    else:
        is_negated = tokens.take("NOT")
        if tokens.take("LIKE"):
            found = Call("LIKE", [left, _parse_sum(tokens)])
        elif tokens.take("BETWEEN"):
            low = _parse_sum(tokens)
            tokens.expect("AND")
            found = Call("AND", [Call(">=", [left, low]), Call("<=", [left, _parse_sum(tokens)])])
        elif tokens.take("IN"):
            is_query = tokens.peek(1).key == "SELECT"
            found = (
                Call("IN SELECT", [left, parse_query(tokens)]) if is_query else Call("IN", [left, *parse_list(tokens)])
            )
        elif is_negated:
            tokens.fail()
        else:
            return left
    return Call("NOT", [found]) if is_negated else found


def _parse_sum(tokens: Tokens) -> Expression:
    left = _parse_product(tokens)
    while (key := tokens.peek().key) in ("+", "-") or (key == "||" and tokens.dialect.name == POSTGRESQL):
        tokens.next()
        left = Call(key, [left, _parse_product(tokens)])
    if key == "||" and not tokens.dialect.name:
        raise NotUnderstood(f"databases differ in the meaning of ||: add --dialect {POSTGRESQL} if it joins texts")
    return left


def _parse_product(tokens: Tokens) -> Expression:
    left = parse_operand(tokens)
    while tokens.take("*"):
        left = Call("*", [left, parse_operand(tokens)])
    return left


def parse_operand(tokens: Tokens) -> Expression:
    """Take a value, a name or a call, without operators after it."""
    if tokens.take("-"):
        return Call("-", [0, parse_operand(tokens)])
    if tokens.take("BINARY"):
        return Call("BINARY", [parse_operand(tokens)])
    found = _parse_primary(tokens)
    while tokens.take("::"):
        found = _parse_cast(tokens, found)
    if tokens.take("COLLATE"):
        is_binary = tokens.name().lower().endswith("_bin")
        return Call("BINARY" if is_binary else "COLLATE", [found])
    return found


def _parse_cast(tokens: Tokens, value: Expression) -> Expression:
    kind = "CHARACTER VARYING" if tokens.take("CHARACTER", "VARYING") else tokens.name().upper()
    size = parse_list(tokens) if tokens.peek().key == "(" else []
    if tokens.take("CHARACTER", "SET") and not tokens.take_any(*_UTF8):
        tokens.fail()
    if kind in _NUMBER_TYPES:
        return Call("+", [value, 0])
    if kind not in _TEXT_TYPES or (kind == "CHAR" and tokens.dialect.name != MYSQL):
        raise NotUnderstood(f"only the database can convert a value to {kind}")
    return Call("SUBSTRING", [value, 1, *size])


def _parse_primary(tokens: Tokens) -> Expression:
    if tokens.peek().key in _PREFIXES and tokens.peek(1).kind in ("value", "double"):
        tokens.next()
    token = tokens.peek()
    if token.kind == "value" or (token.kind == "double" and tokens.dialect.name == MYSQL):
        parts: list[Expression] = [tokens.next().value]
        while tokens.peek().kind == "value" and not isinstance(tokens.peek().value, int):
            parts.append(tokens.next().value)
        return Call("CONCAT", parts) if parts[1:] else parts[0]
    if token.kind == "variable":
        return Variable(str(tokens.next().value))
    if token.key == "(" and tokens.peek(1).key == "SELECT":
        return parse_query(tokens)
    if tokens.take("("):
        inner = _parse_or(tokens)
        tokens.expect(")")
        return inner
    if token.key in _CONSTANTS:
        return _CONSTANTS[tokens.next().key]
    if tokens.take("EXISTS"):
        return Call("EXISTS", [parse_query(tokens)])
    if tokens.take("CASE"):
        return _parse_cases(tokens, [] if tokens.peek().key == "WHEN" else [_parse_or(tokens)])
    *qualifiers, name = tokens.path()
    if tokens.peek().key == "(":
        return _parse_call(tokens, ".".join((*qualifiers, name)).upper())
    if token.kind == "double" and not qualifiers:
        return token.value if isinstance(token.value, Unknown) else Column("", name, is_text_otherwise=True)
    return Column("".join(qualifiers[-1:]).lower(), name.lower())


def _parse_cases(tokens: Tokens, subject: list[Expression]) -> Expression:
    if tokens.take("WHEN"):
        condition = Call("=", [*subject, _parse_or(tokens)]) if subject else _parse_or(tokens)
        tokens.expect("THEN")
        return Call("IF", [condition, _parse_or(tokens), _parse_cases(tokens, subject)])
    otherwise = _parse_or(tokens) if tokens.take("ELSE") else None
    tokens.expect("END")
    return otherwise


def _parse_call(tokens: Tokens, name: str) -> Expression:
    if name in ("VALUES", "VALUE"):
        return Column(INSERTED, "".join(tokens.columns()))
    if name == "COUNT" and tokens.take("(", "*", ")"):
        return Call(name, [1])
    if name not in ("CAST", "CONVERT"):
        return Call(name, parse_list(tokens))
    tokens.expect("(")
    value = _parse_or(tokens)
    if name == "CAST":
        tokens.expect("AS")
        value = _parse_cast(tokens, value)
    elif not (tokens.take("USING") and tokens.take_any(*_UTF8)):
        tokens.fail()
    else:
        value = Call("CONVERT", [value])
    tokens.expect(")")
    return value
