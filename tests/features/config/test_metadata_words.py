"""Values in the metadata of archives that are written without quotation marks."""

import pytest
import yaml

from nacos_core.domain.config import metadata_yaml


@pytest.mark.parametrize(
    "value", ["a-b_c.yaml", "y", "No", "ON", "true", "Null", "null1", "1", "_1", ".inf", "a: b", "a\n", "ä", "a #b", ""]
)
def test_every_reader_gets_the_written_text(value: str) -> None:
    text = "".join(metadata_yaml.write([{"dataId": value}]))
    assert yaml.safe_load(text)["metadata"] == metadata_yaml.read(text) == [{"dataId": value}]
