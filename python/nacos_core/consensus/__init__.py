"""Agreement between the members of a cluster: Raft, Distro, peer connections and membership."""
