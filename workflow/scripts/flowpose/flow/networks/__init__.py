"""Neural networks for optical flow: RAFT, the models of ptlflow, and a user's own network.

These networks compute the initial flow, and the paper's method finetunes them.

The entry points:

* `opening` loads the estimator that the setting `flow.model` names, without importing PyTorch
  unless it is needed.
* `network` loads a PyTorch network for inference or training, and defines the base class `Network`.
* `forward_pass` defines how the training loop runs a network.

The kinds of networks:

* `raft` is RAFT in PyTorch, and `int8` is RAFT quantised to 8 bits for CPUs.
* `custom_network` wraps any module that maps two images to a flow.
* `ptlflow_network` and `ptlflow_models` wrap the models of the ptlflow package.

Shared code:

* `checkpoint_files` loads a checkpoint, and `weight_files` finds a network's weights in it.
* `padding` and `tensors` convert images and flows to the form that a network takes.
* `disk_cache` caches RAFT's encoder outputs on disk.
"""
