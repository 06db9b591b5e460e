"""An example of a user's pose model: the Python package of MediaPipe, version 0.10.21.

The model gives both the 3D pose and the 2D keypoints of one person. In the config, name it with
`skeleton: mediapipe33`, and with the conda environment with_mediapipe.yaml.
docs/how-to/own-model.md explains how flowpose calls such a model.
"""

from mediapipe.python.solutions.pose import Pose


def build(device):
    """Create the function that estimates a 3D pose and 2D keypoints in each frame of a video.

    Args:
        device: Ignored, because this version of MediaPipe always runs on the CPU. The package
            contains its weights, so nothing is downloaded.

    Returns:
        A function that takes RGB frames. For each frame, it yields None if nobody is found, and
        otherwise the 33 joints in m, and the 33 keypoints as x and y in px with a confidence.
    """

    def estimate(frames):
        with Pose(smooth_landmarks=False) as tracker:
            for frame in frames:
                result, (height, width, _) = tracker.process(frame), frame.shape
                if result.pose_landmarks is None:
                    yield None
                    continue
                joints = [(p.x, p.y, p.z) for p in result.pose_world_landmarks.landmark]
                # MediaPipe gives the keypoints as fractions of the image, but flowpose needs px.
                in_image = result.pose_landmarks.landmark
                yield joints, [(p.x * width, p.y * height, p.visibility) for p in in_image]

    return estimate
