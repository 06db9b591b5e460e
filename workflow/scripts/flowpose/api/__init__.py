"""The Python API, which runs flowpose's processing steps in memory and without Snakemake.

These modules process a whole video with any number of people:

* `video_poses` estimates everybody's 3D pose. Its steps are in `poses`, and the class of its result
  is in `pose_result`.
* `video_flow` estimates the optical flow. The class of its result is in `flows`. `kept_flows`
  saves what an export has computed.

These modules are for experiments on one person:

* `clip` has the class `Clip`, which holds the person's frames and initial pose estimate.
* `guided` has flowpose's default method, which improves pose and flow without any training.
* `paper` has the paper's method, which alternates between finetuning the flow network and
  optimising the pose.
* `evaluation` measures the errors of a pose and a flow against ground truth.
* `video_pixels` converts a clip from `flowpose.load` between the video's pixels and the crop's.

Three modules prepare the arguments: `array_checks` validates arrays and tensors, `settings`
validates settings, and `networks` downloads and loads the networks.
"""
