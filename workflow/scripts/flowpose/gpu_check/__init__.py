"""The command `flowpose gpu-check`, which tries the paper's finetuning on this machine's GPU.

* `trial` repeats one training step, and measures its result and its time.
* `report` compares such trials, and prints the verdict.
"""
