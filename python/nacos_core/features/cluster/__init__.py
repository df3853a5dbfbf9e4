"""What operators see and do in a cluster, and what keeps its members alike. The protocols are in ``consensus``."""
