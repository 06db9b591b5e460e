"""Programs that train the small networks whose weights come with flowpose.

Run a program from the root of the repository, as in `python -m training.train_lifter`.

* `train_lifter` trains the network that lifts 2D keypoints to a 3D pose, with the optimiser in
  `soap`.
* `fusion` trains the two networks that combine candidate optical flows in the guided method.
* `outputs` says where the programs write their weights.
"""
