"""Stage 4, first part: estimate, import and check the optical flow that the methods start from.

Dense flow:

* `estimator`: the interface that all estimators of dense flow implement.
* `dis`: dense inverse search, the estimator that needs no neural network.
* `networks`: the estimators that run a neural network, such as RAFT.
* `learning_rates`: the default rates with which these networks are finetuned.
* `estimate_flow`: runs an estimator on all pairs of consecutive frames.
* `consistency`: the forward-backward error and the occlusion mask of a flow.
* `import_flow`: reads flow that another program has computed, from a `flow_folder`.
  `file_matching` finds the frames of its files.
* `photometric_check`: warns if imported or ground-truth flow does not match the images.

Stages 2 and 3 use flow, too:

* `sparse`: tracks only the keypoints of people and some corners of the background.
* `image_motion`: tests whether labels or keypoints move with the image.
"""
