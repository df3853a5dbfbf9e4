"""What the members of a cluster agree on: Raft, Distro, their connections, and who is a member."""
