"""The reasons of the manual for refusing a write. A write without such a reason must be accepted."""

from stateful.model import RESTRICTED, RETENTION, fill, find_references, is_template, lacks_a_value, may_write


def list_reasons(model, change, now):
    """Return why the server may refuse a change, apart from a conflict with an open change."""
    reasons = [*_check_rights(model, change), *_check_source(model, change, now)]
    for items in model.foresee(change):
        reasons += _check_result(change, items)
    return reasons


def _check_rights(model, change):
    scope = model.find_scope(change)
    if not all(may_write(change.user, item) for item in change.meant):
        yield "no right to write"
    if change.user == RESTRICTED:
        if change.action in ("import", "clone") and any(item.namespace == "prod" for item in change.meant):
            yield "no right to the whole namespace"
        if "steps" in change.terms and not all(may_write(change.user, it) for it in scope if it.kind == "config"):
            yield "no right to a template of the value"
    is_exempt = change.is_approved or "review" in change.terms
    if model.is_protected and not is_exempt and any(item.namespace == "prod" for item in scope):
        yield "protected"


def _check_source(model, change, now):
    if change.source is None:
        return
    if now - change.source.time >= RETENTION:
        yield "expired"
    if change.action != "undo":
        return
    for item, keys in change.meant.items():
        if item.kind == "gray" and change.source.ends_rollout:
            yield "several gray releases at once"
        if item.kind == "gray" and _has_old_terms(model, change.source, item, now):
            yield "expired"
        if keys is None and item.kind == "config" and item.twin("gray") in model.items:
            yield "a later gray release"
        if item in model.secret_texts and _was_written_since(model, change.source, item):
            yield "the texts of a secret are not compared"
        is_replacing_template = keys and is_template(model.items.get(item, {}))
        if is_replacing_template and any(text in keys.values() for it in model.secret_texts.values() for text in it):
            yield "the retired text of a secret"


def _has_old_terms(model, change, release, now):
    """Return whether a change has replaced old terms of a gray release. Only the event that set them has them."""
    if not (change.before.get(release) and change.after.get(release)):
        return False
    earlier = [each for each in model.done[: model.done.index(change)] if release in each.after]
    return now - earlier[-1].time >= RETENTION


def _was_written_since(model, change, item):
    """Return whether an item has a later change that was not taken back."""
    later = []
    for each in model.done[model.done.index(change) + 1 :]:
        if each.action == "undo" and later[-1:] == [each.source]:
            later.pop()
        elif item in each.after:
            later.append(each)
    return bool(later)


def _check_result(change, items):
    result = change.apply_to(items)
    if not change.has_base(items):
        yield "another base"
    elif lacks_a_value(items) or lacks_a_value(result):
        yield "a missing value"
    elif change.terms and not change.list_changed(items):
        yield "nothing to review or schedule"
    elif "steps" in change.terms and not _has_new_content(items, result):
        yield "nothing to roll out"
    else:
        for item in change.meant.keys() & result.keys():
            yield from _check_item(change, item, items, result)


def _has_new_content(items, result):
    return any(it not in items or fill(items, it) != fill(result, it) for it in result if it.kind == "config")


def _check_item(change, item, items, result):
    old, new = items.get(item, {}), result[item]
    if old.get("is_secret") and not new["is_secret"]:
        yield "a secret stays one"
    if change.user == RESTRICTED:
        uses_secret = any(result[value]["is_secret"] for value in find_references(item, new).values())
        if uses_secret or (new.get("is_secret") and not old.get("is_secret")):
            yield "no right to use secrets"
    if item.kind == "value":
        return
    was_template = is_template(old) or is_template(items.get(item.twin("config"), {}))
    can_confirm = item.kind == "config" and change.action not in ("import", "clone", "promote_gray")
    if was_template and not is_template(new) and ("steps" in change.terms or not can_confirm):
        yield "a plain content for a template"
    if change.action == "promote" and find_references(item, old).keys() - find_references(item, new).keys():
        yield "a plain text for a reference"
