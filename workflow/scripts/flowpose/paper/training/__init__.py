"""The training loop of every finetuning, with its checkpoints."""
