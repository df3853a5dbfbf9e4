"""The records of changes. The feature ``changes`` shows them and takes them back."""

from typing import Final

from nacos_core.features.changes.store.commands import PartOf
from nacos_core.features.changes.store.reach import Reach
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.old_data.bulk_writes import NoteBulkWrite
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(state=[ChangeStore, Reach], commands=(PartOf, NoteBulkWrite))
