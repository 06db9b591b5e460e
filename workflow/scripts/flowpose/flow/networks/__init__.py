"""Loading and running flow networks: RAFT, those of ptlflow, and the user's own."""
