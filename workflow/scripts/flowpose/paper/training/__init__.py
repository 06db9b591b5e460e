"""The training loop that finetunes a flow network, with its checkpoints and logs.

`flowpose.paper.finetune` prepares the targets and then uses these modules:

* `fingerprint` hashes the inputs of a finetuning, to name its checkpoint.
* `checkpoints` saves the state after each epoch, and resumes or reuses an earlier training.
* `schedule` counts the optimiser steps.
* `trained_weights` freezes the weights that are not to be trained.
* `objective` computes the terms of the loss, one of which is in `photometric`.
* `step` takes one optimiser step.
* `finetuning` plans the steps and runs the loop.
* `loss_log` reports the loss, and stops a training that diverges or trains no weights.
"""
