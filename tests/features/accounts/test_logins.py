"""Many logins at once use all processors and a short queue."""

import os
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import pytest
import trio
import trio.testing

from nacos_core import _core, limits
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts import attempts
from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.passwords import Heritage, add_heritage, fingerprint
from nacos_core.features.accounts.state import Accounts, Administrator
from nacos_core.features.accounts.tasks import logins
from nacos_core.features.accounts.tasks.authentication import Authenticator
from nacos_core.features.accounts.tasks.logins import Logins
from nacos_core.features.accounts.tokens import Tokens
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire.client import HttpAnswer, call_http

PROCESSORS = 6


class Hashing:
    """Replacement for the slow hash. Each call runs until the test releases it."""

    def __init__(self) -> None:
        self.running = 0
        self.most = 0
        self.release = threading.Semaphore(0)
        self._lock = threading.Lock()

    def verify(self, _password: str, _password_hash: str) -> bool:
        with self._lock:
            self.running += 1
            self.most = max(self.most, self.running)
        self.release.acquire()
        with self._lock:
            self.running -= 1
        return True


@pytest.fixture
def hashing(monkeypatch: pytest.MonkeyPatch) -> Iterator[Hashing]:
    made = Hashing()
    monkeypatch.setattr(logins, "verify_password", made.verify)
    monkeypatch.setattr(os, "cpu_count", lambda: 64)
    monkeypatch.setattr(logins.PLATFORM, "processors_count", lambda: PROCESSORS)
    monkeypatch.setattr(logins, "memory_bytes_max", lambda: 64 << 30)
    yield made
    made.release.release(1000)


async def test_logins_use_all_processors_and_a_short_queue(hashing: Hashing) -> None:
    accounts = Accounts(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True))
    accounts.set_administrator(Administrator("nacos", "hash", b"key"))
    answers: list[str] = []
    async with trio.open_nursery() as nursery:
        checks = Logins(nursery=nursery, accounts=accounts, process_events=lambda: None)

        def is_accepted(number: int) -> bool:
            return checks.check(Password("nacos", f"guess {number}"), answers.append)

        accepted = [is_accepted(number) for number in range(2 * limits.LOGINS_WAITING_MAX)]
        assert accepted == [True] * limits.LOGINS_WAITING_MAX + [False] * limits.LOGINS_WAITING_MAX
        with trio.fail_after(PATIENCE_S):
            while hashing.running < PROCESSORS:  # noqa: ASYNC110 - other threads change it
                await trio.sleep(0.001)
            for done in range(1, limits.LOGINS_WAITING_MAX + 1):
                hashing.release.release()
                while len(answers) < done:  # noqa: ASYNC110
                    await trio.sleep(0.001)
    assert hashing.most == PROCESSORS
    assert answers == [fingerprint("hash")] * limits.LOGINS_WAITING_MAX


@pytest.mark.parametrize(("processors", "mebibytes", "count"), [(1, 65536, 1), (64, 256, 1), (64, 1024, 4), (2, 64, 1)])
async def test_logins_follow_the_processors_and_the_memory_of_the_container(
    hashing: Hashing, monkeypatch: pytest.MonkeyPatch, processors: int, mebibytes: int, count: int
) -> None:
    monkeypatch.setattr(logins.PLATFORM, "processors_count", lambda: processors)
    monkeypatch.setattr(logins, "memory_bytes_max", lambda: mebibytes << 20)
    accounts = Accounts(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True))
    accounts.set_administrator(Administrator("nacos", "hash", b"key"))
    async with trio.open_nursery() as nursery:
        checks = Logins(nursery=nursery, accounts=accounts, process_events=lambda: None)
        for number in range(limits.LOGINS_WAITING_MAX):
            assert checks.check(Password(f"user{number}", "guess"), lambda _: None)
        await trio.testing.wait_all_tasks_blocked()
        started_count = trio.testing.active_thread_count()
        hashing.release.release(limits.LOGINS_WAITING_MAX)
    assert started_count == count


def test_addresses_take_turns_in_the_backlog() -> None:
    backlog = attempts.LoginBacklog()
    for address in "aaabc":
        assert backlog.add(attempts.Attempt(Password("ann", "guess"), address, has_turn=False))
    assert [each.address for each in iter(backlog.take, None)] == list("abcaa")


@pytest.mark.parametrize("is_right", [True, False])
def test_waiting_logins_are_all_answered_and_guesses_stay_limited(is_right: bool) -> None:
    hub, checks, answers = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True), [], Counter()
    accounts = Accounts(hub)
    accounts.set_administrator(Administrator("nacos", "hash", bytes(32)))
    authenticator = Authenticator(
        hub=hub,
        tokens=lambda: Tokens(bytes(32)),
        checked_passwords=attempts.CheckedPasswords(bytes(32)),
        check_password=lambda login, complete: not checks and not checks.append(complete),
        accounts=accounts,
        wall_clock=lambda: 0,
        now=lambda: 0.0,
        random_bytes=bytes,
    )
    callbacks = {name: lambda *_, name=name: answers.update([name]) for name in ("welcome", "refuse", "busy")}
    for number in range(200):
        authenticator.login(Password("nacos", str(number)), "10.0.0.1", **callbacks)
    while checks:
        checks.pop()(fingerprint("hash") if is_right else "")
    assert answers == ({"welcome": 200} if is_right else {"refuse": 11, "busy": 189})


def test_login_beyond_the_queue_gets_429(hashing: Hashing, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "LOGINS_WAITING_MAX", 1)
    monkeypatch.setattr(attempts, "BACKLOG_COUNT_MAX", 1)

    def log_in(number: int) -> HttpAnswer:
        form = {"username": "nacos", "password": f"guess {number}"}
        return call_http(node.port, "POST", "/nacos/v3/auth/user/login", form=form)

    with NodeThread(tmp_path, admin_password="correct horse battery staple") as node, ThreadPoolExecutor(3) as pool:
        answers = as_completed([pool.submit(log_in, number) for number in range(3)])
        try:
            refused = next(answers).result()
        finally:
            hashing.release.release(3)
        assert (refused.status, refused.headers["retry-after"]) == (429, "1")
        assert [answer.result().status for answer in answers] == [200, 200]


def test_renewed_hash_loses_against_a_new_password() -> None:
    accounts = Accounts(_core.Hub(digest_key=bytes(16), abilities={}, require_tokens=True))
    renewed = add_heritage("$argon2id$new", Heritage(fingerprint("old"), "seal"))
    accounts.create_user("ann", "old")
    accounts.renew_hash("ann", renewed)
    accounts.set_password("ann", "next", "old")
    with pytest.raises(CommandRefused, match="changed by another request"):
        accounts.renew_hash("ann", renewed)
    assert accounts.password_hash("ann") == "next"
