"""What applies to the joints in every file, whether they are labels or estimates.

* `conventions`: how tools and data sets mark missing joints, and state confidences.
* `timeline`: maps the frame numbers of a file to those of the video.
* `plausibility`: tests whether poses are in metres, not mirrored, and continuous.
"""
