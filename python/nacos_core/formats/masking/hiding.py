"""Contents and differences with their secrets hidden (docs/reference/masking.md).

The functions take linear time, but many seconds for the longest contents: servers call them in a worker thread. Their
argument ``known`` has the texts of named secrets, which are hidden wherever they stand.
"""

import json
import re
from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable
from itertools import repeat
from typing import Final

from nacos_core.formats.difference import unified
from nacos_core.formats.masking import effort
from nacos_core.formats.masking.effort import TooMuchWork, limited
from nacos_core.formats.masking.known_texts import find_known
from nacos_core.formats.masking.prose import MASK as MASK
from nacos_core.formats.masking.replacements import mask_replacements
from nacos_core.formats.masking.secret_names import ROOT, Role, find_role, has_issued_key, is_secret
from nacos_core.formats.masking.secret_patterns import scan_text
from nacos_core.formats.masking.secret_values import Secret, read_secrets
from nacos_core.formats.references import REFERENCE

CHANGED_MASK: Final = "****** (changed)"
"""Stands for a secret that differs from the one at the same path of the old content."""
NEW_MASK: Final = "****** (new)"
"""Stands for a secret at a path where the old content has none."""
HIDING_CHARACTERS_MAX: Final = 1024 * 1024
"""Longer contents are hidden as a whole."""

# A bare mask is invalid in YAML and JSON. These stand-ins are valid wherever a value may stand.
_PASTED: Final = "1_pasted_mask"
_REFERRED: Final = "1_____named_value"

_mask = re.compile(r"\*{6}(?<!\*{7})(?!\*)(?: \((?:changed|new)\))?")
_has_extension = re.compile(r"\.(?:ya?ml|properties|json|xml|html?|toml|ini|conf|cfg|env)\Z", re.IGNORECASE).search
_is_one_word = re.compile(r"(?![{\[<].*[}\]>]\Z)\S++").fullmatch


def hide(content: str, type: str, data_id: str, known: Collection[str] = ()) -> str:
    """Return the content with ``MASK`` instead of each secret."""
    return _replace(content, _find(content, type, data_id, known), repeat(MASK))


def hide_value(name: str, text: str, known: Collection[str] = ()) -> str:
    """Return a plain named value, or ``MASK`` if a setting with its name and text would have something hidden."""
    setting = json.dumps({name: text}, ensure_ascii=False)
    return text if hide(setting, "json", "", known) == setting else MASK


def is_evident_secret(name: str, text: str, known: Collection[str] = ()) -> bool:
    """Return whether a named value is a secret by its name, by a known shape, or by a ``known`` text in it.

    Unlike masking, this does not go by randomness: a commit or a digest looks the same, and a refusal costs more than
    a mask.
    """
    if hide_value(name, text, known) == text:
        return False
    if len(text) > HIDING_CHARACTERS_MAX or is_secret(_find_own_role(name), text) or has_issued_key(text):
        return True
    try:
        with limited(effort.STEPS_COUNT_MAX):
            return bool(scan_text(text, "", finds_random=False) or find_known(text, known))
    except TooMuchWork:
        return True


def _find_own_role(name: str) -> Role:
    """Return the role of a name, but only a doubt if it comes from an earlier part alone, as in ``pw.min``."""
    role, last = ROOT.child(name).role, ROOT.child(name.rpartition(".")[2])
    return Role.DOUBTFUL if role is Role.SECRET and last.last_word and last.role is Role.ORDINARY else role


def hide_pair(
    old: str,
    new: str,
    type: str,
    data_id: str,
    old_type: str = "",
    known: Collection[str] = (),
) -> tuple[str, str]:
    """Hide the secrets of two versions. In the new one, each mask says whether its secret is the same as before.

    Args:
        old_type: the type of the old version, if it is another one.
    """
    return hide_found(old, new, _find(old, old_type or type, data_id, known), _find(new, type, data_id, known))


def hide_found(old: str, new: str, old_secrets: list[Secret], new_secrets: list[Secret]) -> tuple[str, str]:
    """Do as ``hide_pair`` with secrets that were found already."""
    by_place: dict[int, deque[Secret]] = defaultdict(deque)
    for each in old_secrets:
        by_place[each.place].append(each)

    def choose_mask(secret: Secret) -> str:
        if not by_place[secret.place]:
            return NEW_MASK
        before = by_place[secret.place].popleft()
        return MASK if (before.value, before.kind) == (secret.value, secret.kind) else CHANGED_MASK

    masks = [choose_mask(each) for each in new_secrets]
    old, new = _replace(old, old_secrets, repeat(MASK)), _replace(new, new_secrets, masks)
    old_places, new_places = (
        _count_places(it for it in each if not it.is_in_comment) for each in (old_secrets, new_secrets)
    )
    old_plain, new_plain = _mask.sub(MASK, old), _mask.sub(MASK, new)
    if old_places - new_places:  # a secret is gone, perhaps by a typo
        new = mask_replacements(new, new_plain, old_plain, MASK, NEW_MASK)
    if new_places - old_places:  # perhaps a typo is corrected
        old = mask_replacements(old, old_plain, new_plain, MASK, MASK)
    return old, new


def hidden_difference(
    old: str,
    new: str,
    type: str,
    data_id: str,
    old_name: str,
    new_name: str,
    old_type: str = "",
    known: Collection[str] = (),
    *,
    reveals: bool = False,
) -> str:
    """Return the changed lines without secrets, or with ``reveals`` as ``diff -u`` does; empty if there are none."""
    if old == new:
        return ""
    shown = (old, new) if reveals else hide_pair(old, new, type, data_id, old_type, known)
    return unified(*shown, old_name, new_name, reveals=reveals)


def adds_secret(old: str, new: str, type: str, data_id: str, known: Collection[str] = ()) -> bool:
    """Return whether a new content has a secret that the old one has not."""
    if old == new or not (secrets := {each.value for each in _find(new, type, data_id, known)}):
        return False
    return not secrets <= {each.value for each in _find(old, type, data_id, known)}


def locate(content: str, type: str, data_id: str, known: Collection[str] = ()) -> list[tuple[int, int]]:
    """Return start and end of each secret in UTF-16 units, as JavaScript counts."""
    units, at, count = [], 0, 0
    for secret in _find(content, type, data_id, known):
        for place in (secret.start, secret.end):
            count += len(content[at:place].encode("utf-16-le")) // 2
            at = place
            units.append(count)
    return list(zip(units[::2], units[1::2], strict=True))


def writes_mask(old: str, new: str, type: str, data_id: str, old_type: str = "", known: Collection[str] = ()) -> bool:
    """Return whether a mask would replace a secret or a reference, as after a copy from a hidden view.

    Without an old content, each mask in the place of a secret counts.
    """
    if not _mask.search(new) or old == new:
        return False
    if _mask.fullmatch(new.strip()):
        return not old or (not _mask.fullmatch(old.strip()) and bool(_find(old, old_type or type, data_id, known)))

    def split(marked: str, type: str, *known: str) -> tuple[list[Secret], list[Secret]]:
        secrets = _find(marked, type, data_id, (*known, _PASTED, _REFERRED))
        return [each for each in secrets if _is_pasted(each)], [each for each in secrets if not _is_pasted(each)]

    # A refusal must confirm no guess. So no values are compared, and the new content is not searched for known texts.
    old, new = (REFERENCE.sub(_REFERRED, _mask.sub(_PASTED, each)) for each in (old, new))
    (old_masks, old_secrets), (new_masks, new_secrets) = split(old, old_type or type, *known), split(new, type)
    added = _count_places(new_masks) - _count_places(old_masks)
    lost = _count_places(old_secrets) - _count_places(new_secrets)
    if added & lost:
        return True
    # The key of a secret may have been renamed or moved.
    is_at_secret_key = any(each.kind != "known" and each.place in added for each in new_masks)
    if is_at_secret_key and len(new_masks) > len(old_masks) and (lost or not old):
        return True
    # A secret that only its shape gives away leaves a mask at another path, but in a line of the hidden view.
    copied = _count_masked_lines(_replace(old, old_secrets, repeat(_PASTED))) & _count_masked_lines(new)
    kept = _count_places(each for each in new_secrets if _PASTED not in each.value)
    return bool(copied - _count_masked_lines(old) and _count_places(old_secrets) - kept)


def is_named_secret(content: str, type: str, data_id: str) -> bool:
    """Return whether the data id is the key of a secret, and the content its value, as Seata stores its settings."""
    role, value = find_role(data_id.removesuffix(".txt")), content.strip()
    if _has_extension(data_id) or not is_secret(role, value) or REFERENCE.fullmatch(value):
        return False
    if type in ("", "text"):  # `token-service` may be a whole document
        return role is Role.SECRET or bool(_is_one_word(value))
    return bool(_is_one_word(value)) and "=" not in value.rstrip("=")  # otherwise it has keys of its own


def _is_pasted(secret: Secret) -> bool:
    return any(part.lstrip().startswith(_PASTED) for part in secret.value.split(_REFERRED))


def _count_places(secrets: Iterable[Secret]) -> Counter[int]:
    return Counter(each.place for each in secrets)


def _count_masked_lines(marked: str) -> Counter[str]:
    return Counter(line.strip() for line in marked.splitlines() if _PASTED in line)


def _find(content: str, type: str, data_id: str, known: Collection[str]) -> list[Secret]:
    if content and (data_id.startswith("cipher-") or len(content) > HIDING_CHARACTERS_MAX):
        return [Secret(0, len(content), 0, content)]
    if is_named_secret(content, type, data_id):
        return [Secret(0, len(content.rstrip("\r\n")), 0, content)]
    return read_secrets(content, type, known)


def _replace(content: str, secrets: list[Secret], masks: Iterable[str]) -> str:
    parts: list[str] = []
    at = 0
    for secret, mask in zip(secrets, masks, strict=False):
        before = content[at : secret.start]
        if secret.kind == "bare":  # JSON stays valid
            mask = f'"{mask}"'
        elif content[secret.start] in "\r\n" and before.endswith(":"):
            mask = f" {mask}"
        parts += (before, mask)
        at = secret.end
    return "".join((*parts, content[at:]))
