"""The records of changes. The feature ``changes`` shows them and takes them back."""

from typing import Final

from nacos_core.features.change_log.commands import NoteBulkWrite, PartOf
from nacos_core.features.change_log.reach import Reach
from nacos_core.features.change_log.state import ChangeLog
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(state=[ChangeLog, Reach], commands=(PartOf, NoteBulkWrite))
