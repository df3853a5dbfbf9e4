"""Edits a folder that ``config export --folder`` has written."""

from pathlib import Path

import yaml


def delete_config(configs: Path, group: str, data_id: str) -> None:
    """Delete the file of a configuration and its item, because ``--prune`` keeps what the metadata lists."""
    (configs / group / data_id).unlink()
    metadata = configs / ".metadata.yml"
    items = yaml.safe_load(metadata.read_text("utf-8"))["metadata"]
    kept = [each for each in items if (each["group"], each["dataId"]) != (group, data_id)]
    metadata.write_text(yaml.dump({"metadata": kept}))
