"""Spring Boot and Python applications read exactly the text of a named value, and follow its changes."""

import random
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path

import pytest
import yaml

import nacos_core
from harness import NOTIFY_TIMEOUT_S, PAUSE_S, Client, ClientKind, run
from java_build import TOOLCHAIN, build_spring
from scenarios import wait_listening, wait_until
from spring_application import SpringApplication
from support.commands import Commands
from support.templates import PLACES, WORD, WORDS, fill
from test_python import kind_of

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(600)]  # the first test builds the programs

LOOKS_TYPED = [
    "true",
    "On",
    "null",
    "1.10",
    "1.5",
    "-7",
    "-0x1F",
    "-.inf",
    "-a",
    "?a",
    "1e3",
    "1_000",
    "12:30",
    "2026-01-02",
]
PLACED = ("shop.yaml:2", "shop.properties:1")
"""Places whose key does not say that they have a secret."""
PASSWORDS = ["rotated-9z", 'it\'s "a": b # c \\n \\\nsecond line', " 密码 😀\t", "0123"]


def spring(line: str, program: str) -> ClientKind:
    return ClientKind(name=f"spring-{line}", toolchain=TOOLCHAIN, build=partial(build_spring, line, program))


def list_texts() -> list[str]:
    chance, words = random.Random(1), [*WORDS, *LOOKS_TYPED, "a", "\0", "\u2029", "\xa0", "#---"]
    return words + ["".join(chance.choices(words, k=chance.randint(2, 4))) for _ in range(300)]


@pytest.mark.parametrize("line", ["boot3", "boot4"])
def test_loaders_read_exactly_the_text(
    command_of: Callable[[ClientKind], list[str]], tmp_path: Path, line: str
) -> None:
    """The loaders of Spring Boot read files, and Spring Cloud Alibaba passes them the contents of the server."""
    texts = [WORD, *list_texts()]
    cases = [
        (loader, type, text, fill(places.replace("@", "${{ v }}"), type, text, is_secret))
        for loader in ("boot", "alibaba")
        for type in ("yaml", "properties")
        for places in PLACES[type]
        for is_secret in (True, False)
        for text in texts
    ]
    lines = (f"{loader},{type},{content.encode().hex()}\n" for loader, type, _, content in cases)
    (tmp_path / "contents").write_text("".join(lines))
    run([*command_of(spring(line, "Loaders")), "contents", "results"], tmp_path)
    wrong, model = [], list[str]()
    for case, result in zip(cases, (tmp_path / "results").read_text().splitlines(), strict=True):
        read = [bytes.fromhex(each).decode() for each in result.split(",")]
        if case[2] == WORD:
            model = read
            assert any(WORD in each for each in model), case
        elif read != [each.replace(WORD, case[2]) for each in model]:
            wrong.append((case, read))
    assert wrong[:3] == [], f"{len(wrong)} of {len(cases)}"


def test_running_applications_get_each_rotated_password(
    command_of: Callable[[ClientKind], list[str]], server: str, tmp_path: Path
) -> None:
    nacos = Commands(f"http://{server}")
    contents = {"shop.yaml": "test:\n  setting: first-Pw1\n", "shop.properties": "test.setting=first-Pw1\n"}
    for name, content in (contents | {"db.yaml": "db.password: first-Pw1"}).items():
        nacos.ok("config", "set", name, content, "--type", "text")  # as the official clients publish it
    nacos.ok("value", "extract", "--yes", *(f"--rename=DEFAULT_GROUP/{it}=db.password" for it in PLACED))
    with ExitStack() as stack:
        applications = []
        for name in contents:
            settings = {"spring.application.name": "shop", "spring.config.import": f"nacos:{name}", "greeting": "hi"}
            settings["spring.cloud.nacos.server-addr"] = server
            started = SpringApplication(command_of(spring("boot3", "Application")), tmp_path / name, settings)
            applications.append(stack.enter_context(closing(started)))
        official = stack.enter_context(closing(Client(kind_of(3), command_of(kind_of(3)), server, tmp_path / "sdk")))
        listener = official.wait_ready().listen("db.yaml")
        wait_listening(server, "db.yaml")
        own = stack.enter_context(nacos_core.connect(nacos.url))
        live = own.config.live("shop.yaml", dict[str, dict[str, str]])
        for application in applications:
            assert application.wait_ready().ask("/settings")["bound"] == "first-Pw1"
        for password in PASSWORDS:
            began = time.monotonic()
            meant = ["--force"] if password != password.strip() else []
            nacos.ok("value", "set", "db.password", "--secret", *meant, stdin=password.encode())
            finished = nacos.ok("config", "get", "db.yaml")
            assert yaml.safe_load(finished) == {"db.password": password}
            listener.wait_for(finished, began)
            wait_until(lambda it=password: live.value == {"test": {"setting": it}}, NOTIFY_TIMEOUT_S, "our client")
            for application in applications:
                has_it = partial(has_setting, application, password)
                wait_until(has_it, NOTIFY_TIMEOUT_S, f"Spring has {password!r}")
            time.sleep(PAUSE_S)


def has_setting(application: SpringApplication, setting: str) -> bool:
    return bool(application.ask("/settings") == {"refreshed": setting, "bound": setting})
