"""Two data centres: promotions and the lag of the standby site (docs/development/sites.md)."""
