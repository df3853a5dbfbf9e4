"""Take the screenshot of the web console that the README shows: ``make screenshot``."""

import runpy
from pathlib import Path

import nacos_core.testing

FOLDER = Path(__file__).parents[1]
CONFIGS = {
    "orders.yaml": ("limits:\n  open-orders: 500\n", "Limits and features of the order service"),
    "orders-database.properties": ("pool.size=20\n", "Connection pool"),
    "payments/gateway.json": ('{"retries": 3}', "Payment providers"),
    "payments/currencies.toml": ('default = "EUR"\n', "Currencies and their rounding"),
    "payments/fraud-rules.yaml": ("threshold: 0.8\n", "Rules that need a second look"),
    "shipping/carriers.xml": ("<carriers/>", "Carriers by country"),
    "shipping/prices.yaml": ("parcel: 4.90\n", "Prices by weight"),
    "web/banner.html": ("<p>Free delivery until Sunday</p>", "Text above the shop"),
    "web/features.json": ('{"new-checkout": true}', "Feature switches"),
}


def main() -> None:
    browser = runpy.run_path(str(FOLDER.parent / "tests" / "console" / "browser.py"))
    seeds = {"configs": {name: {"content": text, "description": about} for name, (text, about) in CONFIGS.items()}}
    with nacos_core.testing.server(seeds=seeds) as server, browser["started_browser"]() as chromium:
        page = browser["new_context"](chromium).new_page()
        page.set_viewport_size({"width": 1280, "height": 660})
        page.goto(f"{server.url}/nacos/ui/configs", wait_until="networkidle")
        page.screenshot(path=FOLDER / "console.png")


if __name__ == "__main__":
    main()
