"""Whether a node serves clients and is current, its troubles, and where its clients go when it is not."""
