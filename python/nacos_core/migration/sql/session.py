"""The state of a connection that runs a script: databases, tables and variables. Evaluates expressions in it."""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from nacos_core.migration.sql.statements import POSTGRESQL, Dialect
from nacos_core.migration.sql.syntax import Call, Column, Expression, Query, Variable
from nacos_core.migration.sql.tables import ACCOUNT_TABLES, Fields, Table
from nacos_core.migration.sql.values import NotUnderstood, Unknown, Value, call, require_known, to_truth

Scope: TypeAlias = Sequence[tuple[str, Fields]]
"""The current rows with the names of their tables, innermost first."""

_AGGREGATES: Final = ("COUNT", "MAX", "MIN")
_DEFAULT_SCHEMA: Final = "public"


class Place(NamedTuple):
    """A table in a database. The database is empty if the script does not name it."""

    database: str
    table: str


class Session:
    """Databases, tables and variables."""

    def __init__(self, db: sqlite3.Connection, wanted: Mapping[str, Sequence[str]], dialect: Dialect) -> None:
        self.wanted, self.dialect = wanted, dialect
        self.tables: Final[dict[Place, Table]] = {}
        self.variables: Final[dict[str, Value]] = {"@@sql_mode": "", "@@autocommit": 1}
        self.database = ""
        self.schema = _DEFAULT_SCHEMA
        self.exact_databases: Final[dict[str, bool]] = {}
        """Whether the default collation is case-sensitive, for each database that the script creates."""
        self._db = db

    @property
    def is_postgresql(self) -> bool:
        """Return whether the script is for PostgreSQL."""
        return self.dialect.name == POSTGRESQL

    def place_of(self, path: Sequence[str]) -> Place:
        """Return the table with this name. A schema of PostgreSQL counts as a database named ``database.schema``."""
        table, qualifier = path[-1].lower(), "".join(path[-2:-1])
        if self.is_postgresql or qualifier == _DEFAULT_SCHEMA:
            schema = qualifier or self.schema
            return Place(self.database if schema == _DEFAULT_SCHEMA else f"{self.database}.{schema}".lstrip("."), table)
        if qualifier and not self.database and qualifier not in self.exact_databases and table in self.wanted:
            self._name_database(qualifier, table)
        return Place(qualifier or self.database, table)

    def _name_database(self, name: str, table: str) -> None:
        """Take a qualifier for the name of the current database. Graphical tools write it in only some statements."""
        if table not in ACCOUNT_TABLES or ("", table) in self.tables:  # other programs have tables of users, too
            self.database = name
            for place in [each for each in self.tables if not each.database]:
                self.tables.setdefault(Place(name, place.table), self.tables.pop(place))

    def table_at(self, place: Place) -> Table:
        """Return a table of Nacos. If the script has not created it, it is as Nacos defines it, and empty."""
        if place not in self.tables:
            needed = self.wanted[place.table]
            self.tables[place] = Table(self._db, place.table, needed, is_postgresql=self.is_postgresql)
        return self.tables[place]

    def evaluate(self, expression: Expression, scope: Scope = ()) -> Value:
        """Return the value of an expression."""
        if not isinstance(expression, Column | Variable | Call | Query):
            return expression
        try:
            match expression:
                case Column():
                    return _look_up(expression, scope)
                case Variable(name):
                    unset = Unknown(f"only the database knows {name}") if name.startswith("@@") else None
                    return self.variables.get(name, unset)
                case Query():
                    rows = self.select(expression, scope)
                    if len(rows) > 1 or any(len(row) != 1 for row in rows):
                        raise NotUnderstood("a subquery has several values")
                    return rows[0][0][1] if rows else None
                case Call("EXISTS", [Query() as query]):
                    return bool(self.select(query, scope))
                case Call("IN SELECT", [left, Query() as query]):
                    listed = [value for row in self.select(query, scope) for _, value in row]
                    return self.evaluate(Call("IN", [left, *listed]), scope)
                case Call(name, arguments):
                    values = [self.evaluate(each, scope) for each in arguments]
                    return call(name, values, is_postgresql=self.is_postgresql)
        except NotUnderstood as error:
            return Unknown(str(error))

    def matching(self, table: Table, alias: str, where: Expression, limit: int | None, outer: Scope = ()) -> list[int]:
        """Return the numbers of the rows that meet a condition."""
        candidates = table.find(dict(self._equalities(where, alias)))
        found = [number for number, row in candidates if self.holds(where, [(alias, row), *outer])]
        if limit is not None and len(found) > limit:
            raise NotUnderstood("the database decides which rows LIMIT takes")
        return found

    def holds(self, condition: Expression, scope: Scope) -> bool:
        """Return whether a condition is true, or raise ``NotUnderstood``."""
        return bool(require_known(to_truth(self.evaluate(condition, scope))))

    def _equalities(self, where: Expression, alias: str) -> Iterator[tuple[str, Value]]:
        """Yield the columns that must have a constant value, so that an index can find the rows."""
        match where:
            case Call("AND", parts):
                for part in parts:
                    yield from self._equalities(part, alias)
            case Call("=", [Column(table, name), str() | int() | Variable() as value]) if table in ("", alias):
                yield name, self.evaluate(value)

    def select(self, query: Query, outer: Scope = ()) -> list[list[tuple[str, Value]]]:
        """Return the rows of a query, as pairs of column and value."""
        rows, names = self._source_rows(query, outer)
        scopes = [[(query.alias, row), *outer] for row in rows]
        items = query.items or [(name, Column(query.alias, name)) for name in names]
        if not items:
            items = [("", Unknown("the file does not name the columns of the table"))]
        if any(_has_aggregate(value) for _, value in items):
            items = [(name, self._aggregate(value, scopes)) for name, value in items]
            scopes = [list(outer)]
        found = [[(name, self.evaluate(value, scope)) for name, value in items] for scope in scopes]
        if query.limit is not None and len(found) > query.limit:
            if any(row != found[0] for row in found):
                raise NotUnderstood("the database decides which rows LIMIT takes")
            del found[query.limit :]
        if query.rest is not None:
            for row in self.select(query.rest, outer):
                if len(row) != len(items):
                    raise NotUnderstood("the parts of UNION have different columns")
                found.append([(name, value) for (name, _), (_, value) in zip(items, row, strict=True)])
        return found

    def _source_rows(self, query: Query, outer: Scope) -> tuple[list[Fields], list[str]]:
        """Return the rows that meet the condition of a query, and the names of their columns."""
        if isinstance(query.source, list):
            place = self.place_of(query.source)
            if place.table not in self.wanted:
                raise NotUnderstood(f"it depends on the table {place.table}, which is not read")
            table = self.table_at(place)
            if table.problem:
                raise NotUnderstood(f"it depends on the table {place.table}, which is not known after {table.problem}")
            numbers = self.matching(table, query.alias, query.where, None, outer)
            return [table.get(number) for number in numbers], list(table.columns)
        rows: list[Fields] = [{}]
        if query.source is not None:
            rows = [
                {name or f"{at}": value for at, (name, value) in enumerate(row)} for row in self.select(query.source)
            ]
        names = list(rows[0]) if rows else []
        return [row for row in rows if self.holds(query.where, [(query.alias, row), *outer])], names

    def _aggregate(self, expression: Expression, scopes: Sequence[Scope]) -> Expression:
        """Return the expression with the results of its aggregate functions."""
        if not isinstance(expression, Call):
            return expression
        if expression.name not in _AGGREGATES or len(expression.arguments) != 1:
            return Call(expression.name, [self._aggregate(each, scopes) for each in expression.arguments])
        values = [each for scope in scopes if (each := self.evaluate(expression.arguments[0], scope)) is not None]
        if unknown := next((each for each in values if isinstance(each, Unknown)), None):
            return unknown
        if expression.name == "COUNT":
            return len(values)
        numbers = [each for each in values if isinstance(each, int)]
        if len(numbers) != len(values):
            return Unknown(f"{expression.name}() of texts depends on the collation of the database")
        return (max if expression.name == "MAX" else min)(numbers, default=None)


def _has_aggregate(expression: Expression) -> bool:
    if not isinstance(expression, Call):
        return False
    return expression.name in _AGGREGATES or any(_has_aggregate(each) for each in expression.arguments)


def _look_up(column: Column, scope: Scope) -> Value:
    for table, row in scope:
        if column.table in ("", table) and column.name in row:
            return row[column.name]
    if column.is_text_otherwise and not any(row for _, row in scope):
        return column.name
    return Unknown(f"only the database knows {column.name}")
