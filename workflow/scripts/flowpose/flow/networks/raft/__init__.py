"""RAFT: its weights, its inference and its finetuning. These modules need PyTorch."""
