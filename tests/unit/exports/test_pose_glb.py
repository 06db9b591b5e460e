"""GLB files have the BVH's motion and a body, also in the programs that users open them with."""

import json
import os
import subprocess
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from bvh_reader import read_back
from glb_reader import Glb
from puppet import changed, filmed, squats
from scipy.spatial.transform import Rotation

from flowpose.errors import InputError
from flowpose.exports.character import BODY_FILE
from flowpose.exports.glb import write_glb
from flowpose.geometry.skeletons import WITH_FEET

FPS = 30000 / 1001
READERS = Path(__file__).parents[2] / "helpers"


def squatter(first=0, degrees=0, n_joints=18, scale=1, x=0, number=1):
    """A squat on y = 0 in the 61 frames from `first` on, during which the person turns."""
    joints, time = squats(1)
    person = filmed(joints, time)
    joints = joints * [1, -1, -1]
    joints[..., 1] -= joints[0, WITH_FEET.index["l_toe"], 1]
    turned = Rotation.from_euler("y", np.linspace(0, degrees, 61)[:, None], degrees=True)
    joints = scale * joints[:, :n_joints] @ turned.as_matrix().mT + [x, 0, 0]
    index = first + np.arange(61)
    header = replace(person.header, index=index, time=index / FPS)
    track = replace(person.track, person=number)
    return changed(
        person, header=header, track=track, joints_camera=joints, camera_to_world=np.eye(4)
    )


def save(folder, *people):
    write_glb(folder / "pose.glb", *people)
    return Glb(folder / "pose.glb")


def read_bvh(folder, person):
    person.save(folder / "pose.bvh")
    return read_back(folder / "pose.bvh", 61)


@pytest.mark.slow
@pytest.mark.parametrize("n_joints", [14, 18])
def test_the_joints_are_the_bvhs_at_the_videos_times_also_after_a_full_turn(tmp_path, n_joints):
    person = squatter(90, 400, n_joints)
    person.save(tmp_path / "walk.glb")
    glb, expected = Glb(tmp_path / "walk.glb"), read_bvh(tmp_path, person)
    for t in range(0, 61, 12):
        joints = glb.joints((90 + t) / FPS)
        assert len(joints) == (20 if n_joints == 18 else 18)
        for name, position in joints.items():
            np.testing.assert_allclose(position, expected[name][t], atol=1e-4, err_msg=name)
    for times, values in glb.channels.values():
        np.testing.assert_allclose(times, np.arange(90, 151) / FPS, atol=1e-6)
        assert np.abs(np.diff(values, axis=0)).max() < 0.1


@pytest.mark.slow
@pytest.mark.parametrize(("n_joints", "scale"), [(18, 1), (14, 1), (18, 0.6)])
def test_the_body_fits_the_skeleton_and_stands_on_the_floor(tmp_path, n_joints, scale):
    glb = save(tmp_path, squatter(n_joints=n_joints, scale=scale))
    for time in None, 0, 1:
        vertices, joints = glb.vertices(time) / scale, glb.joints(time)
        # Both the heels and the toes touch the floor. The rest pose faces +z, and the squatter +x.
        soles = vertices[np.abs(vertices[:, 1]) < 0.005, 2 if time is None else 0]
        assert vertices[:, 1].min() > -0.005 and np.ptp(soles) > 0.15
        assert vertices[:, 1].max() - joints["Head"][1] / scale == pytest.approx(0.15, abs=0.02)
        for name in "LeftLeg", "RightFoot", "LeftForeArm", "RightHand":
            around = vertices - joints[name] / scale
            skin = around[np.linalg.norm(around, axis=1) < 0.07]
            assert np.linalg.norm(skin.max(0) + skin.min(0)) / 2 < 0.03, name


def test_the_normals_point_outward(tmp_path):
    glb = save(tmp_path, squatter())
    vertices, normals = glb.attribute("POSITION"), glb.attribute("NORMAL")
    assert (np.diag(normals[vertices.argmax(0)]) > 0.8).all()


def test_people_share_the_floor_and_are_visible_only_at_their_times(tmp_path):
    glb = save(tmp_path, squatter(10), squatter(40, x=2, scale=0.6, number=3))
    names = [glb.json["nodes"][node]["name"] for node in glb.json["scenes"][0]["nodes"]]
    assert names == ["Person 1", "Person 1 body", "Person 3", "Person 3 body"]
    for frame, present in (39, [0]), (40, [0, 1]), (70, [0, 1]), (71, [1]):
        bodies = [glb.vertices(frame / FPS, mesh) for mesh in (0, 1)]
        assert [n for n in (0, 1) if np.ptp(bodies[n], axis=0).max() > 0.001] == present
        for n in present:
            assert bodies[n][:, 1].min() == pytest.approx(0, abs=0.005)
            assert bodies[n][:, 0].mean() == pytest.approx(2 * n, abs=0.3)


def test_a_missing_joint_is_an_error(tmp_path):
    person = squatter()
    person.joints_camera[:, WITH_FEET.index["l_wrist"]] = np.nan
    with pytest.raises(InputError, match=r"pose.glb: .*l_wrist"):
        save(tmp_path, person)


def test_the_stored_body_is_small():
    assert BODY_FILE.stat().st_size < 300_000


@pytest.mark.skipif("FLOWPOSE_GLTF" not in os.environ, reason="installs Blender: make test-gltf")
@pytest.mark.parametrize(
    "command",
    [["node", READERS / "glb_in_three.cjs"], ["venv/bin/python", READERS / "glb_in_blender.py"]],
    ids=["validator and three.js", "Blender"],
)
def test_other_programs_play_the_same_motion(tmp_path, command):
    people = {0: squatter(0, 400), 30: squatter(30, -400, 14, x=2, number=2)}
    glb, times = save(tmp_path, *people.values()), np.arange(91) / FPS
    files = [tmp_path / "pose.glb", tmp_path / "played.json"]
    folder = Path(os.environ["FLOWPOSE_GLTF"]).absolute()
    environment = os.environ | {"NODE_PATH": str(folder / "node_modules")}
    subprocess.run([*command, *files, *map(str, times)], cwd=folder, env=environment, check=True)
    played = json.loads(files[1].read_text())

    assert played["duration"] == pytest.approx(90 / FPS, abs=1e-4)
    for n, (first, person) in enumerate(people.items()):
        expected, joints = read_bvh(tmp_path, person), played["joints"][f"Person {n + 1}"]
        assert joints.keys() == glb.joints(0, n).keys()
        for name, positions in joints.items():
            np.testing.assert_allclose(positions[first:][:61], expected[name], atol=1e-4)
        heights = np.linalg.norm(np.subtract(joints["Head"], joints["Hips"]), axis=1)
        assert np.flatnonzero(heights > 0.001).tolist() == list(range(first, first + 61))
