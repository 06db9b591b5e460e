"""A person with feet whose angles are known exactly, seen from their right side."""

import numpy as np
from video_files import write_video

from flowpose.estimates.lifting.feet import add_feet
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.guided.expected_errors.visibility import find_visible_joints
from flowpose.people.person import Person
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose

SIZE = 320, 240
BONE_M = 0.42


def puppet(hip, knee, ankle=0):
    """WITH_FEET, m from the hips, x forward and y down, for flexions (T, 2) in degrees."""
    hip, knee, ankle = np.radians(np.broadcast_arrays(hip, knee, ankle))

    def down(angle):
        return BONE_M * np.stack([np.sin(angle), np.cos(angle), 0 * angle], -1)

    position = {"hip": 0 * down(hip) + [[0, 0, -0.1], [0, 0, 0.1]]}
    position["knee"] = position["hip"] + down(hip)
    position["ankle"] = position["knee"] + down(hip - knee)
    for name, ahead in (("heel", -0.105), ("toe", 0.415)):
        foot = hip - knee + ankle
        position[name] = position["ankle"] + 0.17 * down(foot) + ahead * down(foot + np.pi / 2)
    for name, x, y in (("shoulder", 0, -0.5), ("elbow", 0.05, -0.2), ("wrist", 0.3, -0.2)):
        position[name] = 2 * position["hip"] + [x, y, 0]
    joints = {
        f"{side}_{name}": pair[:, n]
        for name, pair in position.items()
        for n, side in enumerate("rl")
    }
    joints["neck"] = position["shoulder"].mean(1)
    joints["head"] = 1.4 * joints["neck"]
    return np.stack([joints[name] for name in WITH_FEET.joints], axis=1)


def squats(n, fps=30):
    """Joints and times of squats of 2 s: knees bend by 90 degrees, hips by 65, ankles by 25."""
    time = np.arange(2 * n * fps + 1) / fps
    deep = np.outer(np.sin(np.pi * time / 2) ** 2, [1, 1])
    joints = puppet(65 * deep, 90 * deep, 25 * deep)
    return joints - joints[:, [0, 5]].mean(1, keepdims=True) + [0, 0.8, 0], time


def detected(joints, time, confidence=1.0):
    """Pose, keypoints and header of somebody 4 m from a camera, where a metre is 100 px."""
    fps = float((len(time) - 1) / time[-1])
    video = VideoInfo(SIZE, fps, len(time), focal_length="400 px")
    header = FramesHeader(
        np.arange(len(time)), time, video, CropTransform.from_video_size(SIZE, None, None)
    )
    root_translation = np.tile([0.0, 0, 4], (len(time), 1))
    pixels = PinholeCamera.from_header(header).project(joints + root_translation[:, None])
    detections = np.dstack([pixels, np.broadcast_to(confidence, pixels.shape[:2])])
    keypoints = Keypoints(pixels[:, :14], detections[:, :14, 2], detections[:, 14:])
    return Pose(joints[:, :14], root_translation, pixels[:, :14]), keypoints, header


def filmed(joints, time, confidence=1.0):
    """The pose of `detected`, with feet, as it is exported."""
    pose, keypoints, header = detected(joints, time, confidence)
    pose = add_feet(pose, keypoints, PinholeCamera.from_header(header), time)
    return Person(InitialEstimate(header, pose, keypoints), pose)


def changed(person, **attributes):
    """A copy of a person with other attributes, and without caches."""
    assert attributes.keys() <= vars(person).keys()
    person = person.place(person.camera_to_world)
    for cache in "seen", "expected_errors":
        vars(person).pop(cache, None)
    vars(person).update(attributes)
    person.time = person.header.time
    return person


def black_video(folder, pose):
    images = np.zeros((pose.header.video.n_frames, *SIZE[::-1], 3), np.uint8)
    return write_video(folder / "black.mp4", images, "libx264", fps=round(pose.header.video.fps))


def find_visible(joints, residual=None):
    """The judgement of joints at 30 Hz that are all detected, 4 m from the camera."""
    confidence = np.ones(joints.shape[:2])
    time = np.arange(len(joints)) / 30
    return find_visible_joints(joints + [0, 0, 4], time, confidence > 0, confidence, residual)
