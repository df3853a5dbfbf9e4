"""Chromium for tests and screenshots. It contacts nothing but the page that it opens.

As a program, it takes a screenshot of a view of a running node::

    python tests/console/browser.py 'http://127.0.0.1:8848/nacos/ui/configs' list.png --small --dark --language zh
"""

import argparse
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import Browser, BrowserContext, sync_playwright

NAMES = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
"""The first one needs the least processor time."""
CHROMIUM = os.environ.get("NACOS_TEST_BROWSER") or next(filter(None, map(shutil.which, NAMES)), None)
QUIET = (
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-first-run",
    "--disable-gpu",
)
WIDE, SMALL = (1280, 800), (390, 800)


@contextmanager
def started_browser() -> Iterator[Browser]:
    """Start Chromium without a window."""
    sandbox = ["--no-sandbox"] if os.getuid() == 0 else []
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*QUIET, *sandbox])
        yield browser
        browser.close()


def new_context(
    browser: Browser,
    *,
    is_small: bool = False,
    is_dark: bool = False,
    language: str = "en",
    ignore_https_errors: bool = False,
) -> BrowserContext:
    """Return a fresh profile without a login."""
    width, height = SMALL if is_small else WIDE
    return browser.new_context(
        viewport={"width": width, "height": height},
        color_scheme="dark" if is_dark else "light",
        locale="zh-CN" if language == "zh" else "en-GB",
        ignore_https_errors=ignore_https_errors,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description="Take a screenshot of a view.")
    parser.add_argument("address")
    parser.add_argument("file")
    parser.add_argument("--small", action="store_true", help="390 pixels wide")
    parser.add_argument("--dark", action="store_true")
    parser.add_argument("--language", choices=["en", "zh"], default="en")
    parser.add_argument("--click", action="append", default=[], metavar="SELECTOR", help="click here first")
    asked = parser.parse_args()
    with started_browser() as browser:
        context = new_context(browser, is_small=asked.small, is_dark=asked.dark, language=asked.language)
        page = context.new_page()
        page.on("console", lambda message: print(f"{message.type}: {message.text}"))
        page.on("pageerror", lambda error: print(f"error: {error}"))
        page.goto(asked.address, wait_until="networkidle")
        for selector in asked.click:
            page.click(selector)
        page.wait_for_timeout(400)  # transitions
        page.screenshot(path=asked.file)


if __name__ == "__main__":
    main()
