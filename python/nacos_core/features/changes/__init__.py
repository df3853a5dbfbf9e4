"""A change has an id, an author, a reason, items and a state. Review, schedule and rollout are among its states."""
