"""Sparse optical flow: tracking only the keypoints of people and corners of the background.

Sparse flow is enough to refine a pose, and it is much cheaper than dense flow.

* `lucas_kanade`: tracks points on a person from one image to another.
* `joint_tracker`: tracks the keypoints of one person through a video.
* `votes`: predicts low-confidence keypoints by tracking confident ones from neighbouring frames.
* `background`: tracks the background, which shows how the camera moves.
* `measurement`: reads a video, and runs these trackers on it.
"""
