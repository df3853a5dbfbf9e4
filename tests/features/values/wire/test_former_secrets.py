"""A removed secret outlasts the plain values that take its name."""

from nacos_core.domain.releases import OLDEST_VERSION
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values
from nacos_core.replication.versions import VersionState
from support import stopped

FIRST, SECOND = "quiet-river-41", "amber-stone-52"


def test_secret_stays_masked_and_comes_back():
    with stopped.server() as server, server.client() as client:
        edit = client.config.set("a", f"one: {FIRST}\ntwo: {SECOND}\n")
        client.values.set("link", FIRST, secret=True)
        changes = [client.values.set("link", SECOND, secret=True), client.values.remove("link")]
        changes.append(client.values.set("link", "plain"))
        shown = repr([client.values.get("link"), *(client.changes.diff(each.id) for each in (edit, *changes))])
        assert (FIRST in shown, SECOND in shown) == (False, False)
        for each in reversed(changes):
            client.changes.undo(each.id)
        assert (client.values.reveal("link"), FIRST in repr(client.values.get("link"))) == (FIRST, False)


def test_all_former_secrets_survive_a_snapshot_until_they_expire():
    versions = VersionState()
    versions.used = OLDEST_VERSION
    values, restored = Values(versions), Values(versions)
    for number, text in enumerate((FIRST, "plain", SECOND, "plain")):
        for revision, each in enumerate((text, None), 2 * number + 1):
            values.put([ValueChange("public", "link", each, text != "plain", (), 0).build_value(values, revision)])
    restored.restore(values.save())
    assert restored.secret_texts("public") >= {FIRST, SECOND}
    restored.forget("public/link", 6)
    assert not restored.secret_texts("public")
