"""Optical flow: estimating it, importing it, checking it, and using it to find cuts in a video.

Dense flow:

* `estimator`: the interface that all estimators of dense flow implement.
* `dis`: dense inverse search, the estimator that needs no neural network.
* `networks`: the estimators that run a neural network, such as RAFT.
* `estimate_flow`: runs an estimator on all pairs of consecutive frames.
* `consistency`: the forward-backward error and the occlusion mask of a flow.
* `import_flow`: reads flow that another program has computed.
* `photometric_check`: warns if imported or ground-truth flow does not match the images.

Other uses of flow:

* `sparse`: tracks only the keypoints of people and some corners of the background.
* `cuts`: finds the cuts between the shots of an edited video.
"""
