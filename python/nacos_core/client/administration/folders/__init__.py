"""Configurations and values in a folder: plan, apply and export."""
