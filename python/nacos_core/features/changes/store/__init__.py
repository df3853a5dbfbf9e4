"""The one store of changes. Other features note their part of a change here while a command is applied.

::

    draft -> open -> scheduled -+-----------------------------------> done -- undo: a new change
               |         |      +-> running <-> paused, waiting --------^
               v         v             v
          rejected, withdrawn    taken-back, aborted

**One id.** Changes and the events of the history share one counter. A change with a single event has that event's
number and needs no record, so the core applies plain publications by itself. Any other change reserves a number.

**One store.** It sees where each entry of the log begins and ends, and all events in between belong to one change.
Commands add the state and the other items. Entries of one change name it: approvals by their request, steps by their
rollout, and the parts of an import by a name that the way to the log has added (``PartOf``). Requests and rollouts hold
only their working state, such as differences and surveys.

**One receipt.** The member that proposes a write notes its change in the moment in which it applies that entry, so the
id is never another writer's. This adds nothing to the log. Features add their warnings, and the sender gets all in one
answer (``server/receipts.py``).
"""
