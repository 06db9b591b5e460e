"""The common world frame of several people."""

from dataclasses import replace

import numpy as np
import pytest
from puppet import filmed, squats
from scipy.spatial.transform import Rotation

from flowpose.errors import InputError
from flowpose.pose.kinematics.scene import make_scene
from flowpose.types.camera import CameraEstimate

JOINTS, TIME = squats(2)


def film(frames, shift, turns):
    """Somebody in a part of the video, in the axes of the camera in their own first frame."""
    pose, start = filmed(JOINTS[frames] + shift, TIME[frames]), turns[frames][0]
    return replace(
        pose,
        header=replace(pose.header, index=np.arange(len(TIME))[frames]),
        after=replace(pose.after, joints_3d=pose.after.joints_3d @ start),
        camera=CameraEstimate(start.T @ turns[frames]),
    )


@pytest.mark.parametrize("speed", [0, 0.2])
def test_people_keep_their_places_on_one_ground_while_the_camera_turns(speed):
    """The first has left when the third comes."""
    turns = Rotation.from_euler("yx", np.outer(TIME, [speed, speed / 3])).as_matrix()
    poses = {
        "third": film(slice(80, None), [1, 0, 2], turns),
        "first": film(slice(0, 60), [-1, 0, 0], turns),
        "second": film(slice(30, 100), [1, 0, 0], turns),
    }
    scene = make_scene(poses)
    third, first, second = (pose.joints_world[0, 0] for pose in scene.poses.values())
    distances = np.linalg.norm([first - second, second - third, first - third], axis=1)
    np.testing.assert_allclose(distances, [2, 2, np.sqrt(8)], atol=1e-4)
    np.testing.assert_allclose([first[1], second[1], third[1]], 0.07, atol=0.05)
    np.testing.assert_allclose(scene.header.time, TIME)


def test_frames_that_do_not_fit_together_are_refused():
    turns = np.tile(np.eye(3), (len(TIME), 1, 1))
    poses = {str(first): film(slice(first, None, 2), 0, turns) for first in (0, 1)}
    with pytest.raises(InputError, match="use different frames"):
        make_scene(poses)
