"""The view of the cluster shows how far each member has encrypted its data."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import expect

from console.conftest import OpenView, accessibility_errors
from nacos_core._core import DataKeys
from nacos_core.system.data_keys import format_secrets
from support.node_process import NodeProcess
from support.patience import PATIENCE_S

SECRETS = [b"n" * 32, b"o" * 32]


@pytest.fixture
def encrypted(tmp_path: Path) -> Iterator[NodeProcess]:
    (tmp_path / "data.key").write_bytes(format_secrets(SECRETS))
    with NodeProcess(tmp_path / "node", "--data-key-file", str(tmp_path / "data.key")) as running:
        yield running


def test_member_shows_its_key_and_the_unused_one(encrypted: NodeProcess, open_view: OpenView) -> None:
    expect(open_view("cluster").get_by_text("Not encrypted")).to_be_visible()
    new, old = DataKeys(SECRETS).ids
    page = open_view("cluster", encrypted)
    card = page.get_by_role("region", name=encrypted.address, exact=True)
    expect(card).to_contain_text(f"Encryptedkey {new}No longer needed: {old}", timeout=PATIENCE_S * 1000)
    assert accessibility_errors(page) == []
