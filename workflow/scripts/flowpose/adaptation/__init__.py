"""Adapting the flow to the pose: crops of the person, the pose's proposal, and RAFT's training."""
