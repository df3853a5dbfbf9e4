"""Typed questions to members. A ``Topic`` says how its question and its answer travel.

On the wire every question is a ``ClientQuery``, and every answer is a list of rows of texts. Released versions have
fixed these forms, and ``tests/server/test_topics.py`` pins them. A member that does not know a topic returns no rows,
so a new topic needs no new cluster version. Declare one with ``json_topic``.
"""

from abc import ABC, abstractmethod
from typing import Final, Literal, cast

import msgspec

from nacos_core.common.names import Key
from nacos_core.consensus.membership.observations import ClientQuery, Kind, Row

KEY_TYPE: Final = cast("type[Key]", Key)
"""``Key`` as the type of a question. mypy does not accept the alias of a tuple there."""


class QuestionForm[Q](ABC):
    """The subject of a question: the fixed words of its topic, then the words of the question.

    Args:
        words_count: of the question; None for any number. Some topics of 0.1.0 differ only in this number.
    """

    def __init__(self, kind: Kind, fixed_words: Row, words_count: int | None) -> None:
        self._kind, self._fixed_words, self._words_count = kind, fixed_words, words_count

    def matches(self, query: ClientQuery) -> bool:
        """Return whether a query has this form."""
        fixed_count = len(self._fixed_words)
        if query.kind != self._kind or query.subject[:fixed_count] != self._fixed_words:
            return False
        return self._words_count is None or len(query.subject) == fixed_count + self._words_count

    def write(self, question: Q) -> ClientQuery:
        """Return the query for a question."""
        return ClientQuery(self._kind, (*self._fixed_words, *self._to_words(question)))

    def read(self, query: ClientQuery) -> Q:
        """Return the question of a query that ``matches``."""
        return self._from_words(query.subject[len(self._fixed_words) :])

    @abstractmethod
    def _to_words(self, question: Q) -> Row: ...

    @abstractmethod
    def _from_words(self, words: Row) -> Q: ...


class JsonQuestion[Q](QuestionForm[Q]):
    """The name of the topic, then the question in JSON."""

    def __init__(self, name: str, question_type: type[Q]) -> None:
        # Every release knows the kind "clients". An unknown kind would end the connection.
        super().__init__("clients", (name,), 1)
        self._type = question_type

    def _to_words(self, question: Q) -> Row:
        return (msgspec.json.encode(question).decode(),)

    def _from_words(self, words: Row) -> Q:
        return msgspec.json.decode(words[0], type=self._type)


class NoWords(QuestionForm[None]):
    """A question that consists only of its topic."""

    def __init__(self, kind: Kind, *fixed_words: str) -> None:
        super().__init__(kind, fixed_words, 0)

    def _to_words(self, question: None) -> Row:
        return ()

    def _from_words(self, words: Row) -> None:
        return None


class OneWord(QuestionForm[str]):
    """A question that is one text."""

    def __init__(self, kind: Kind, *fixed_words: str) -> None:
        super().__init__(kind, fixed_words, 1)

    def _to_words(self, question: str) -> Row:
        return (question,)

    def _from_words(self, words: Row) -> str:
        return words[0]


class Words[R: Row](QuestionForm[R]):
    """A question that is a tuple of texts."""

    def __init__(self, kind: Kind, question_type: type[R], words_count: int | None) -> None:
        super().__init__(kind, (), words_count)
        self._type = question_type

    def _to_words(self, question: R) -> Row:
        return question

    def _from_words(self, words: Row) -> R:
        return msgspec.convert(words, self._type)


class AnswerForm[A](ABC):
    """The rows of an answer."""

    @abstractmethod
    def write(self, answer: A) -> list[Row]:
        """Return the rows for an answer."""

    @abstractmethod
    def read(self, rows: list[Row]) -> A | None:
        """Return the answer in some rows, or None if the member has given none."""


class JsonAnswer[A](AnswerForm[A]):
    """One row with one JSON text."""

    def __init__(self, answer_type: type[A], order: Literal["deterministic"] | None = None) -> None:
        self._type, self._order = answer_type, order

    def write(self, answer: A) -> list[Row]:
        """See ``AnswerForm.write``."""
        return [(msgspec.json.encode(answer, order=self._order).decode(),)]

    def read(self, rows: list[Row]) -> A | None:
        """See ``AnswerForm.read``."""
        return msgspec.json.decode(rows[0][0], type=self._type) if rows else None


class JsonLines[A](AnswerForm[list[A]]):
    """A list, with a row of JSON for each item. A member that does not know the topic seems to have no items."""

    def __init__(self, item_type: type[A]) -> None:
        self._type = item_type

    def write(self, answer: list[A]) -> list[Row]:
        """See ``AnswerForm.write``."""
        return [(msgspec.json.encode(item).decode(),) for item in answer]

    def read(self, rows: list[Row]) -> list[A]:
        """See ``AnswerForm.read``."""
        return [msgspec.json.decode(line, type=self._type) for (line,) in rows]


class Table[R: Row](AnswerForm[list[R]]):
    """Rows with named columns. A member that does not know the topic seems to have no rows."""

    def __init__(self, row_type: type[R]) -> None:
        self._type = row_type

    def write(self, answer: list[R]) -> list[Row]:
        """See ``AnswerForm.write``."""
        return list(answer)

    def read(self, rows: list[Row]) -> list[R]:
        """See ``AnswerForm.read``."""
        table: list[R] = msgspec.convert(rows, list[self._type])  # type: ignore[name-defined]
        return table


class PlainRows(AnswerForm[list[Row]]):
    """Rows as they are, for tables that are very long or whose rows differ. The topic describes the columns."""

    def write(self, answer: list[Row]) -> list[Row]:
        """See ``AnswerForm.write``."""
        return answer

    def read(self, rows: list[Row]) -> list[Row]:
        """See ``AnswerForm.read``."""
        return rows


class Topic[Q, A]:
    """Something that members ask each other, with a question of type ``Q`` and an answer of type ``A``.

    Args:
        is_own_early: the asking member begins its own answer at once, because that takes long or must not wait.
            Otherwise it answers after the others, so its own part is the newest.
    """

    def __init__(self, question: QuestionForm[Q], answer: AnswerForm[A], *, is_own_early: bool = False) -> None:
        self.question, self.answer, self.is_own_early = question, answer, is_own_early


def json_topic[Q, A](
    name: str, question_type: type[Q], answer_type: type[A], *, is_own_early: bool = False
) -> Topic[Q, A]:
    """Return a topic whose question and answer are JSON. The name must be unique, and must never change."""
    return Topic(JsonQuestion(name, question_type), JsonAnswer(answer_type), is_own_early=is_own_early)


def json_topic_without_question[A](name: str, answer_type: type[A]) -> Topic[None, A]:
    """Return a topic like ``json_topic`` whose question is always None."""
    return Topic(NoWords("clients", name, "null"), JsonAnswer(answer_type))
