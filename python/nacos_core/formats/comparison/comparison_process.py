"""Process that answers one comparison for a node. The kernel limits its processor time and memory."""

import sys

import msgspec

from nacos_core.formats.comparison.messages import ComparedKeys, Comparison, PromotedVersion
from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.formats.masking.hiding import hide_pair
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.system.platforms import PLATFORM


def _compare(asked: Comparison) -> ComparedKeys:
    target = StoredContent(*asked.target)
    try:
        pair = Pair(asked.data_id, StoredContent(*asked.source), target, asked.known_secrets)
        if not asked.keys:
            return ComparedKeys(pair.compare(), None, "")
        keys, result = pair.align(asked.keys)
    except (Uncertain, Malformed) as error:
        return ComparedKeys([], None, str(error))
    except RecursionError:
        return ComparedKeys([], None, TOO_DEEP)
    hidden = hide_pair(target.content, result.content, pair.format, asked.data_id, known=asked.known_secrets)
    promoted = PromotedVersion(result.content, result.is_template, target.type, asked.target_revision, *hidden)
    return ComparedKeys([pair.describe(each) for each in keys], promoted, "")


def main(cpu_seconds: float) -> None:
    """Read the request from stdin, and write the response to stdout."""
    PLATFORM.set_work_timer(cpu_seconds)
    asked = msgspec.msgpack.decode(sys.stdin.buffer.read(), type=Comparison)
    sys.stdout.buffer.write(msgspec.msgpack.encode(_compare(asked)))
