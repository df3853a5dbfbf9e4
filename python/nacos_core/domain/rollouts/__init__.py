"""The steps and the outside checks of a rollout."""
