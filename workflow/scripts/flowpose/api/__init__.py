"""The Python API, which runs flowpose's processing steps in memory and without Snakemake.

For a whole video with any number of people:

* `video_poses`: the function of that name. `poses` has its steps, and `pose_result` its result.
* `video_flow`: the function of that name. `flows` has its result, the class `OpticalFlow`.

For experiments on one person, in the order of their use:

1. `clip`: the class `Clip`, with the person's frames and the initial estimate of the pose.
2. `guided`: the steps of the guided method, and a smoothing baseline.
3. `paper`: the paper's method, as cycles or as single steps.
4. `evaluation`: the errors of a pose and a flow against ground truth.

Three modules prepare the arguments: `arrays` validates arrays and tensors, `settings` validates
settings, and `networks` downloads and loads the networks.
"""
