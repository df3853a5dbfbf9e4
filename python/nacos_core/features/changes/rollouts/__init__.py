"""Rollouts of configurations in steps.

**One rollout for any set.** The stage ``steps`` turns an apply into the start of a rollout, before review can store it.
All its gray releases have one rule, so a client gets all items or none (``staging.py``).

**Risk by cohort.** The listeners of each configuration, and each service among them, are split and judged by themselves
(``cohorts.py``). The rule is a percentage with a list of positions that change sides.
"""
