"""Review of changes in protected namespaces, and scheduled changes.

**One forecast.** ``meetings.py`` asks the rules of the log with and without a write. It alone says "unchanged", and
names the fate of the open changes, for writes, dry runs, plans and receipts. Only refusals enter the log (``Guarded``),
so warnings can be corrected in any release.

**Planned state.** A request with a time stores its difference from the state that earlier open changes will leave
(``planned.py``). At its time, that difference must hold for the real state. A request for single keys follows the other
keys: a member computes its content again, outside the log (``api/following.py``).
"""
