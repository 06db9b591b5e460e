"""The command `flowpose gpu-check`, which tries the paper's finetuning on this machine's GPU.

* `trial` repeats one training step, and measures its result and its time.
* `authors_way` is the forward pass of the paper's authors, for comparison.
* `report` compares such trials, and prints the verdict.
"""
