"""The optical flow network RAFT (Teed and Deng, ECCV 2020), based on torchvision's model.

RAFT encodes both images at 1/8 of their resolution, correlates all pairs of positions, refines a
flow in recurrent iterations, and upsamples it. One position of the coarse grid, which covers 8 x 8
pixels, is called a cell.

* `network` offers RAFT as a `Network`, and `weights` loads its checkpoints.
* `encoders` runs the encoders and caches their outputs.
* `correlation` builds the correlation pyramid and reads from it, and `upsampling` makes the flow
  of the pixels from that of the cells.
* `parts` splits RAFT into six sub-networks, one of which is the recurrent iteration.
* `estimator` has the inference loop over these sub-networks, and `torch_estimator` runs it in
  PyTorch.
* `training` has the forward passes for finetuning, over the same sub-networks, and
  `recomputation` lowers their memory use.

All modules but `estimator` need PyTorch.
"""
