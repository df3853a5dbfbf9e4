"""Runs the statements of a script.

A statement about a table of Nacos is applied exactly, or the table gets a problem that names the statement. Problems
count only at the end, and only in the chosen database. Statements about other tables are passed over. Stored programs
and prepared statements do not run: the tables that their texts may change get a problem when they are called.
"""

import re
import sqlite3
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final

from nacos_core.migration.sql import changes, definitions
from nacos_core.migration.sql.session import Place, Session
from nacos_core.migration.sql.statements import Splitter, Statement
from nacos_core.migration.sql.syntax import parse_query, parse_value
from nacos_core.migration.sql.tables import OPTIONAL_COLUMNS, Table
from nacos_core.migration.sql.tokens import Tokens
from nacos_core.migration.sql.values import NotUnderstood, Unknown, Value

CONFIG_TABLE: Final = "config_info"
_HARMLESS: Final = frozenset(
    (
        *("ANALYZE", "CHECK", "CHECKSUM", "COMMENT", "DESC", "DESCRIBE", "EXPLAIN", "FLUSH", "GRANT", "LOCK"),
        *("OPTIMIZE", "REINDEX", "REPAIR", "REVOKE", "SHOW", "UNLOCK", "VACUUM"),
    )
)
_PROGRAMS: Final = ("PROCEDURE", "FUNCTION", "TRIGGER")
_OBJECTS: Final = ("TABLE", "DATABASE", "SCHEMA", "INDEX", "VIEW", "EVENT", *_PROGRAMS)
_MODIFIERS: Final = ("LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK", "IGNORE", "INTO", "ONLY", "TABLE")
_SHOWN_CHARACTERS: Final = 50
_writes = re.compile(r"\b(?:INSERT|REPLACE|(?<!ON )UPDATE|(?<!ON )DELETE|TRUNCATE|MERGE|RENAME|DROP\s+TABLE)\b", re.I)
_words = re.compile(r"@?\w+").findall
_assigned_variables = re.compile(r"(@[\w.$]+)\s*:=").findall
_assigned_columns = re.compile(r"\bNEW\.\W?(\w+)\W?\s*:?=", re.IGNORECASE).findall
_is_copy_with_rows = re.compile(r"\bFROM\s+stdin\b", re.IGNORECASE).search


class Script:
    """The run of a script."""

    def __init__(self, splitter: Splitter, db: sqlite3.Connection, wanted: Mapping[str, Sequence[str]]) -> None:
        self.session: Final = Session(db, wanted, splitter.dialect)
        self.missed: Final[defaultdict[Table, list[str]]] = defaultdict(list)
        """Statements that change rows of a database which the script takes for granted."""
        self.filled: Final[dict[Table, None]] = {}
        """The tables with rows, in the order of their last INSERT."""
        self.ends_with_rows = False
        """The last statement is an INSERT into one of them."""
        self._splitter = splitter
        change = rf"(?:INTO|UPDATE|FROM)\s+\S{{0,140}}?(?:{'|'.join(wanted)})\b"
        self._mentions_change = re.compile(change, re.IGNORECASE).search
        self._statement = Statement("", 0)
        self._targets: list[Place] | None = None
        """The tables that the current statement changes, as soon as they are known."""
        self._is_covered = False
        """The current statement is read to its end, or it is a program."""
        self._texts: dict[str, str] = {}
        """The texts of stored programs, prepared statements and variables, with those that they name."""
        self._triggers: defaultdict[str, set[str]] = defaultdict(set)
        """Tables that triggers change, by the table that starts them."""
        self._uncommitted: dict[Table, Statement] = {}
        self._is_in_transaction = False
        self._handlers: dict[str, Callable[[Tokens], None]] = {
            "INSERT": self._insert,
            "REPLACE": lambda tokens: self._insert(tokens, "replace"),
            "UPDATE": self._update,
            "DELETE": self._delete,
            "COPY": self._copy,
            "TRUNCATE": self._truncate,
            "CREATE": self._create,
            "ALTER": self._alter,
            "DROP": self._drop,
            "RENAME": self._rename,
            "USE": self._use,
            "SET": self._set,
            "SELECT": self._select,
            "PREPARE": lambda tokens: self._remember(tokens.name()),
            "CALL": self._call,
            "EXECUTE": self._call,
            "DO": lambda _: self._run_text(),
            "BEGIN": self._begin,
            "START": self._begin,
            "COMMIT": self._commit,
            "END": self._commit,
            "ROLLBACK": self._roll_back,
            "SOURCE": self._include,
            "\\": self._run_client_command,
        }

    def run(self) -> None:
        """Run all statements.

        Raises:
            Unreadable: the file ends within a statement.
        """
        for statement in self._splitter:
            self._statement, self._targets, self.ends_with_rows = statement, None, False
            self._is_covered, text = False, statement.text
            if ":=" in text and text[:3].upper() != "SET":
                self._forget(_assigned_variables(text))
            tokens = Tokens(text, self._splitter.dialect)
            try:
                if (verb := tokens.peek().key) in self._handlers:
                    tokens.next()
                    self._handlers[verb](tokens)
                elif verb not in _HARMLESS:
                    tokens.fail()
                self._check_passed_over(tokens)
            except NotUnderstood as error:
                self._fail(str(error))
            except RecursionError:
                self._fail("it is nested too deeply")
        for table, statement in self._uncommitted.items():
            self._statement = statement
            table.problem = table.problem or self._describe("no COMMIT follows, so the dump may not be complete")

    def _check_passed_over(self, tokens: Tokens) -> None:
        """Find a change of Nacos' tables within a statement that was passed over. A semicolon before it is missing."""
        if self._is_covered or not self._mentions_change(tokens.text):
            return
        tokens, previous = Tokens(tokens.text, tokens.dialect), ""
        while not tokens.is_at_end():
            key = tokens.next().key
            is_change = (
                key == "INTO" or (key == "UPDATE" and previous != "KEY") or (previous, key) == ("DELETE", "FROM")
            )
            if is_change and tokens.is_at_name():
                self._spoil([self.session.place_of(tokens.path())], "another statement starts within it")
            previous = key

    def _describe(self, reason: str) -> str:
        start = " ".join(self._statement.text[: _SHOWN_CHARACTERS * 4].split())
        start = re.split(r"\s*(?:'|\bVALUES\b)", start[:_SHOWN_CHARACTERS], maxsplit=1, flags=re.IGNORECASE)[0]
        return f"line {self._statement.line} ({start} ...): {reason}".encode(errors="replace").decode()

    def _fail(self, reason: str) -> None:
        """Give a problem to the tables that the statement changes, or else to all that it names."""
        places = self._targets
        if places is None:
            places = self._named_places(Tokens(self._statement.text, self._splitter.dialect))
        self._spoil(places, reason)

    def _named_places(self, tokens: Tokens, end: str = "end") -> list[Place]:
        places = []
        while not tokens.is_at_end() and tokens.peek().key != end:
            if not tokens.is_at_name():
                tokens.next()
                continue
            path = [tokens.name()]
            while tokens.take(".") and tokens.is_at_name():
                path.append(tokens.name())
            if path[-1].lower() in self.session.wanted:
                places.append(self.session.place_of(path))
        return places

    def _spoil(self, places: Iterable[Place], reason: str) -> None:
        for place in places:
            if place.table in self.session.wanted:
                table = self.session.table_at(place)
                table.problem = table.problem or self._describe(reason)

    def _open(self, tokens: Tokens) -> Table | None:
        """Take the name of the table that the statement changes. Return None if a migration does not need it."""
        place = self.session.place_of(tokens.path())
        self._targets = [place]
        return self.session.table_at(place) if place.table in self.session.wanted else None

    def _open_rows(self, tokens: Tokens) -> Table | None:
        """Take the name of a table whose rows change. Return None if they are not needed, or unknown anyway."""
        table = self._open(tokens)
        assert self._targets is not None
        (place,) = self._targets
        self._is_covered = table is not None
        triggered = [Place(place.database, name) for name in self._triggers.get(place.table, ())]
        self._spoil(triggered, "it starts a trigger, and triggers are not run")
        if table is not None and (self._is_in_transaction or self.session.variables["@@autocommit"] in (0, "off")):
            self._uncommitted.setdefault(table, self._statement._replace(text=self._statement.text[:200]))
        return table

    # --- rows

    def _insert(self, tokens: Tokens, action: str = "fail") -> None:
        if "IGNORE" in tokens.take_any(*_MODIFIERS):
            action = "ignore"
        table = self._open_rows(tokens)
        if table is not None and not table.problem:
            self._mark_filled(table)
            self.ends_with_rows = True
            changes.insert(self.session, table, tokens, action)

    def _mark_filled(self, table: Table) -> None:
        self.filled.pop(table, None)
        self.filled[table] = None

    def _copy(self, tokens: Tokens) -> None:
        lines = self._splitter.copied_lines() if _is_copy_with_rows(self._statement.text) else iter(())
        try:
            if tokens.peek().key == "(" or re.search(r"\sTO\s", self._statement.text, re.IGNORECASE):
                return
            if (table := self._open_rows(tokens)) is not None:
                self._mark_filled(table)
                changes.copy(self.session, table, tokens, lines)
        finally:
            for _ in lines:
                pass

    def _update(self, tokens: Tokens) -> None:
        tokens.take_any(*_MODIFIERS)
        self._check_one_table(tokens, "SET")
        table = self._open_rows(tokens)
        if table is not None and not changes.update(self.session, table, tokens) and not table.columns:
            self.missed[table].append(self._describe("it changes no row of the file"))

    def _delete(self, tokens: Tokens) -> None:
        tokens.take_any(*_MODIFIERS)
        if not tokens.take("FROM"):
            self._targets = self._named_places(tokens, "WHERE")
            raise NotUnderstood("it joins tables")
        tokens.take("ONLY")
        self._check_one_table(tokens, "WHERE")
        if (table := self._open_rows(tokens)) is not None:
            changes.delete(self.session, table, tokens)

    def _check_one_table(self, tokens: Tokens, end: str) -> None:
        start = tokens.at
        is_join = any(each.key in (",", "JOIN", "USING") for each in tokens.skip_to((end,)))
        tokens.at = start
        if is_join:
            self._targets = self._named_places(tokens, end)
            raise NotUnderstood("it joins tables")

    def _truncate(self, tokens: Tokens) -> None:
        self._commit_implicitly()
        while True:
            tokens.take_any(*_MODIFIERS)
            if (table := self._open(tokens)) is not None:
                table.clear()
                table.next_id, table.has_gaps = 1, self.session.is_postgresql
            if not tokens.take(","):
                return

    # --- definitions

    def _create(self, tokens: Tokens) -> None:
        self._commit_implicitly()
        self._targets = []
        before = {each.key for each in tokens.skip_to(_OBJECTS)}
        kind = tokens.next().key
        self._is_covered = kind in (*_PROGRAMS, "EVENT")
        keeps_existing = tokens.take("IF", "NOT", "EXISTS")
        if self._is_covered and _is_cut_program(tokens):
            self._spoil([self.session.place_of([CONFIG_TABLE])], "its end is not clear: put DELIMITER around it")
        elif kind == "TABLE":
            self._create_table(tokens, before, keeps_existing=keeps_existing)
        elif kind in ("DATABASE", "SCHEMA"):
            name = tokens.name()
            self.session.exact_databases.setdefault(name, definitions.is_exact(tokens.skip_to(()), otherwise=False))
        elif kind == "INDEX" and "UNIQUE" in before:
            name = "".join(str(each.value).lower() for each in tokens.skip_to(("ON",)))
            tokens.take_any("ON", "ONLY")
            if (table := self._open(tokens)) is not None:
                tokens.skip_to(("(",))
                table.keys[name] = tuple(tokens.columns())
        elif kind == "TRIGGER":
            tokens.skip_to(("ON",))
            tokens.expect("ON")
            name = tokens.path()[-1].lower()
            body = self._expand(tokens.text[tokens.peek().at :])
            needed = set(self.session.wanted.get(name, ())) - OPTIONAL_COLUMNS
            self._triggers[name] |= self._changed_by(body) | (
                {name} if needed & set(_assigned_columns(body.lower())) else set()
            )
        elif kind in _PROGRAMS:
            self._remember(tokens.path()[-1])

    def _create_table(self, tokens: Tokens, before: set[str], *, keeps_existing: bool) -> None:
        place = self.session.place_of(tokens.path())
        self._targets = [place]
        if place.table not in self.session.wanted:
            return
        if "REPLACE" in before:
            self._remove_tables(lambda each: each == place)
        table = self.session.table_at(place)
        if keeps_existing and table.columns:
            return
        if before & {"TEMPORARY", "TEMP"}:
            raise NotUnderstood("a temporary table hides the table of Nacos")
        if len(table) and not keeps_existing:
            raise NotUnderstood(f"the file has several tables {table.name}: write a dump of one database")
        is_exact = self.session.exact_databases.get(place.database, False)
        definitions.create(self.session, table, tokens, is_database_exact=is_exact)

    def _alter(self, tokens: Tokens) -> None:
        self._commit_implicitly()
        self._targets = []
        if tokens.take("TABLE"):
            tokens.take_any("IF", "EXISTS", "ONLY")
            place = self.session.place_of(tokens.path())
            self._targets = [place]
            if tokens.take("RENAME", "TO") or tokens.take("RENAME", "AS"):
                self._move(place, tokens)
            elif place.table in self.session.wanted:
                definitions.alter(self.session, self.session.table_at(place), tokens)

    def _rename(self, tokens: Tokens) -> None:
        is_next = tokens.take("TABLE")
        while is_next:
            place = self.session.place_of(tokens.path())
            tokens.expect("TO")
            self._move(place, tokens)
            is_next = tokens.take(",")

    def _move(self, old: Place, tokens: Tokens) -> None:
        new = self.session.place_of(tokens.path())
        if new.table not in self.session.wanted:
            self._remove_tables(lambda each: each == old)
            return
        self._spoil([old, new], f"it renames the table {old.table} to {new.table}")

    def _drop(self, tokens: Tokens) -> None:
        self._commit_implicitly()
        kind = tokens.next().key
        tokens.take("IF", "EXISTS")
        if kind in ("TABLE", "TABLES"):
            places = [self.session.place_of(tokens.path())]
            while tokens.take(","):
                places.append(self.session.place_of(tokens.path()))
            self._remove_tables(lambda each: each in places)
        elif kind in ("DATABASE", "SCHEMA"):
            name = tokens.name()
            if kind == "SCHEMA" and self.session.is_postgresql:
                name = self.session.place_of([name, ""]).database
            self.session.exact_databases.pop(name, None)
            self._remove_tables(lambda each: each.database == name)
        elif kind == "INDEX":
            self._targets, name = [], tokens.path()[-1].lower()
            only = self.session.place_of(tokens.path()) if tokens.take("ON") else None
            for place, table in self.session.tables.items():
                if only in (None, place):
                    table.keys.pop(name, None)

    def _remove_tables(self, is_chosen: Callable[[Place], bool]) -> None:
        for place in [each for each in self.session.tables if is_chosen(each)]:
            self.session.tables.pop(place).clear()
            self._triggers.pop(place.table, None)

    # --- the connection

    def _use(self, tokens: Tokens) -> None:
        self.session.database = "".join(str(each.value) for each in tokens.skip_to(()))

    def _run_client_command(self, _: Tokens) -> None:
        command, *arguments = self._statement.text.split()
        if command in ("\\c", "\\connect", "\\u") and arguments:
            named = re.search(r"dbname='(.*)'", self._statement.text)
            self.session.database = named[1] if named else arguments[0].strip('"`;')
            self.session.schema = "public"
        elif command in ("\\i", "\\ir", "\\include", "\\include_relative", "\\."):
            self._include(_)
        elif command in ("\\copy", "\\if", "\\gexec"):
            self._spoil([self.session.place_of([CONFIG_TABLE])], "this command of psql is not run")

    def _include(self, _: Tokens) -> None:
        self._spoil([self.session.place_of([CONFIG_TABLE])], "it runs another file: put that file in its place")

    def _set(self, tokens: Tokens) -> None:
        if tokens.peek().key == "STATEMENT":  # of MariaDB, before another statement
            tokens.fail()
        self._targets = []
        while True:
            is_global = tokens.take_any("SESSION", "LOCAL", "GLOBAL") == {"GLOBAL"}
            target = tokens.next()
            name = str(target.value) if target.kind == "variable" else f"@@{target.key.lower()}"
            name = name.replace("@@session.", "@@")
            if not tokens.take_any("=", ":=", "TO"):
                tokens.skip_to((",",))
            elif name == "@@search_path":
                names = [str(each.value) for each in tokens.skip_to(()) if each.kind != "sign"]
                self.session.schema = next((each for each in names if each != "$user"), "public")
            elif not is_global:
                is_word = name.startswith("@@") and tokens.peek().kind == "word" and tokens.peek(1).key != "("
                self._assign(name, tokens.name().lower() if is_word else self.session.evaluate(parse_value(tokens)))
            if tokens.skip_to((",",)) and not name.startswith("@@"):
                self._forget([name])
            if not tokens.take(","):
                return

    def _assign(self, name: str, value: Value) -> None:
        self.session.variables[name] = value
        if not name.startswith("@@"):
            # A text that is not known can still show which tables it changes, if it becomes a statement.
            self._texts[name] = value if isinstance(value, str) else self._expand(self._statement.text)
        elif name == "@@sql_mode":
            self.session.dialect.has_backslashes = "NO_BACKSLASH_ESCAPES" not in str(value).upper()
        elif name == "@@standard_conforming_strings":
            self.session.dialect.has_backslashes = value == "off"
        elif name == "@@autocommit" and value not in (0, "off"):
            self._commit()

    def _forget(self, names: Iterable[str]) -> None:
        for name in names:
            if not name.startswith("@@"):
                self._assign(
                    name.lower(), Unknown(f"the value of {name} is not known after line {self._statement.line}")
                )

    def _select(self, tokens: Tokens) -> None:
        self._run_text(is_query=True)
        into = re.search(r"\bINTO\s+((?:@\w+[\s,]*)+)", tokens.text, re.IGNORECASE)
        if into is None:
            return
        tokens.at = 0
        with suppress(NotUnderstood):
            query = parse_query(tokens)
            tokens.expect_end()
            rows = self.session.select(query)
            if len(rows) <= 1:
                row = rows[0] if rows else []
                for name, (_, value) in zip(query.into, row, strict=False):
                    self._assign(name, value)
                return
        self._forget(_words(into[1]))

    def _begin(self, tokens: Tokens) -> None:
        if tokens.peek().key == "NOT":  # BEGIN NOT ATOMIC starts a program
            self._run_text()
        else:
            self._commit_implicitly()
            self._is_in_transaction = True

    def _commit(self, _: Tokens | None = None) -> None:
        self._uncommitted.clear()
        self._is_in_transaction = False

    def _commit_implicitly(self) -> None:
        if not self.session.is_postgresql:
            self._commit()

    def _roll_back(self, _: Tokens) -> None:
        for table in self._uncommitted:
            table.problem = table.problem or self._describe("it undoes earlier statements")
        self._commit()

    # --- stored programs

    def _remember(self, name: str) -> None:
        self._texts[name.lower()] = self._expand(self._statement.text)

    def _expand(self, text: str) -> str:
        """Return a text with those of the programs and variables that it names. Each part is there once."""
        named = [self._texts[word] for word in dict.fromkeys(_words(text.lower())) if word in self._texts]
        parts = dict.fromkeys(text.split(";"))
        for each in named:
            parts |= dict.fromkeys(each.split(";"))
        return ";".join(parts)

    def _changed_by(self, text: str) -> set[str]:
        """Return the tables that a program may change."""
        parts = [part.lower() for part in text.split(";") if _writes.search(part)]
        is_dynamic = bool(parts) and re.search(r"\bEXECUTE\b", text, re.IGNORECASE)  # a name may come from elsewhere
        return set(_words(text.lower() if is_dynamic else " ".join(parts))).intersection(self.session.wanted)

    def _call(self, tokens: Tokens) -> None:
        if not tokens.take("IMMEDIATE") and tokens.path()[-1].lower() not in self._texts:
            self._spoil([self.session.place_of([CONFIG_TABLE])], "the file does not define what it calls")
        self._run_text()

    def _run_text(self, *, is_query: bool = False) -> None:
        """Give a problem to the tables that the programs in the current statement may change."""
        text = self._statement.text
        if is_query:
            text = ";".join(self._texts.get(name, "") for name in re.findall(r"(\w+)\W?\s*\(", text.lower()))
        else:
            text = self._expand(text)
        places = [self.session.place_of([name]) for name in sorted(self._changed_by(text))]
        self._spoil(places, "stored programs and prepared statements are not run")
        if not is_query and self._statement.text[:4].upper() == "CALL":
            self._forget(word for word in _words(text) if word.startswith("@"))


def _is_cut_program(tokens: Tokens) -> bool:
    """Return whether a semicolon has ended a stored program within its BEGIN and END."""
    start = tokens.at
    keys = [each.key for each in tokens.skip_to(())]
    tokens.at = start
    return "BEGIN" in keys and "END" not in keys[-2:]
