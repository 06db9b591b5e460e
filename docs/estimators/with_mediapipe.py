"""MediaPipe's own package 0.10.21. It gives a pose and keypoints, with `skeleton: mediapipe33`."""

from mediapipe.python.solutions.pose import Pose


def build(device):
    """This version contains its weights, and always runs on the CPU."""

    def estimate(frames):
        with Pose(smooth_landmarks=False) as tracker:
            for frame in frames:
                result, (height, width, _) = tracker.process(frame), frame.shape
                if result.pose_landmarks is None:
                    yield None
                    continue
                joints = [(p.x, p.y, p.z) for p in result.pose_world_landmarks.landmark]
                in_image = result.pose_landmarks.landmark
                yield joints, [(p.x * width, p.y * height, p.visibility) for p in in_image]

    return estimate
