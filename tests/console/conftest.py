"""Fixtures for the tests of the web console. All tests share one node, one with authentication, and one browser."""

import asyncio
from asyncio import AbstractEventLoop
from collections.abc import Callable, Iterator
from typing import Any, Protocol

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, ConsoleMessage, Error, Page, expect

from console.browser import CHROMIUM, SMALL, WIDE, new_context, started_browser
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_process import NodeProcess
from support.patience import PATIENCE_S


class OpenView(Protocol):
    """Opens a view of the console, such as ``configs?namespace=dev``, in a fresh profile."""

    def __call__(self, path: str, node: NodeProcess | None = None, **options: Any) -> Page: ...


AXE = Axe().axe_script
expect.set_options(timeout=PATIENCE_S * 1000)


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("console")) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="session")
def guarded(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """Start a node with authentication."""
    environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    with NodeProcess(tmp_path_factory.mktemp("guarded"), "--auth", "on", environment=environment) as running:
        yield running
    assert "Traceback" not in running.errors


@pytest.fixture(scope="session")
def accounts(guarded: NodeProcess) -> Accounts:
    return Accounts(guarded.port)


@pytest.fixture(scope="session")
def started() -> Iterator[tuple[Browser, AbstractEventLoop]]:
    """Start the browser. Return it with the event loop of Playwright, which runs until the end of the session."""
    if CHROMIUM is None:
        pytest.skip("needs chromium-headless-shell on PATH")
    with started_browser() as running:
        loop = asyncio.get_running_loop()
        asyncio._set_running_loop(None)
        yield running, loop
        asyncio._set_running_loop(loop)


@pytest.fixture(scope="module")
def browser(started: tuple[Browser, AbstractEventLoop]) -> Iterator[Browser]:
    """Return the browser. Tests of other files may run event loops of their own, so that of Playwright pauses."""
    running, loop = started
    asyncio._set_running_loop(loop)
    yield running
    asyncio._set_running_loop(None)


@pytest.fixture(scope="session")
def kept_pages() -> dict[str, Page]:
    """Return the page of each node that the tests use in turn, cleared: a new one costs two seconds."""
    return {}


@pytest.fixture
def open_view(browser: Browser, kept_pages: dict[str, Page], node: NodeProcess) -> Iterator[OpenView]:
    """Open views. Afterwards, fail if a page has raised an error or broken its Content-Security-Policy."""
    opened: list[tuple[str, Page]] = []
    errors: list[str] = []

    def note_error(error: Error) -> None:
        errors.append(str(error))

    def note_message(message: ConsoleMessage) -> None:
        if "Security Policy" in message.text:
            errors.append(message.text)

    def open_one(path: str, at: NodeProcess | None = None, *, is_small: bool = False, is_dark: bool = False) -> Page:
        address = (at or node).address
        page = kept_pages.pop(address, None) or new_page(browser)
        opened.append((address, page))
        width, height = SMALL if is_small else WIDE
        page.set_viewport_size({"width": width, "height": height})
        page.emulate_media(color_scheme="dark" if is_dark else "light", reduced_motion="no-preference")
        page.on("pageerror", note_error)
        page.on("console", note_message)
        page.goto(f"http://{address}/nacos/ui/{path}")
        return page

    yield open_one
    for address, page in opened:
        page.remove_listener("pageerror", note_error)
        page.remove_listener("console", note_message)
        if address in kept_pages:
            page.context.close()
        else:
            clear(page, address)
            kept_pages[address] = page
    assert errors == []


def new_page(browser: Browser) -> Page:
    context = new_context(browser)
    context.set_default_timeout(PATIENCE_S * 1000)
    return context.new_page()


def clear(page: Page, address: str) -> None:
    """End the console in this profile, then delete everything that it has stored there."""
    for other in page.context.pages:
        if other != page:
            other.close()
    page.goto(f"http://{address}/nacos/v3/admin/core/state/liveness")  # a short text without scripts
    page.evaluate("localStorage.clear(); sessionStorage.clear()")
    page.context.clear_cookies()


def watch_traces(page: Page) -> Callable[[str], list[str]]:
    """Return a function that finds a text in all further addresses of the page and its requests, and in its storage."""
    addresses: list[str] = []
    page.on("request", lambda request: addresses.append(request.url))
    page.on("framenavigated", lambda frame: addresses.append(frame.url))

    def find(text: str) -> list[str]:
        stored = page.evaluate("JSON.stringify([localStorage, sessionStorage, history.state])")
        assert addresses
        return [each for each in (*addresses, stored) if text in each]

    return find


def accessibility_errors(page: Page) -> list[str]:
    """Return the violations of accessibility rules (WCAG 2.2 AA) that a person with a disability would notice."""
    page.emulate_media(reduced_motion="reduce")  # a text that fades in does not have its own colour yet
    if not page.evaluate("'axe' in window"):
        page.evaluate(AXE)
    # The selectors of the elements are not shown, and half of the processor time would be theirs.
    found = page.evaluate("axe.run({resultTypes: ['violations'], selectors: false}).then(each => each.violations)")
    return [
        f"{each['id']}: {each['help']}: {[node['html'][:200] for node in each['nodes'][:3]]}"
        for each in found
        if each["impact"] in ("serious", "critical")
    ]
