"""The names that people and tools give to joints."""

import re

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.joint_names import find_skeleton, is_mediapipe
from flowpose.geometry.skeletons import COCO_17, MEDIAPIPE_33, METRO_14, SKELETONS, SMPL_24
from flowpose.io.npz import get_strings, read_npz


def understand(names):
    return find_skeleton(names.split(","), "a").joints


@pytest.mark.parametrize(
    "name",
    [
        "rknee",
        "Rknee",
        "RKNEE",
        "rIGHTkNEE",
        "knee-r",
        "KNEERIGHT",
        "R.Knee",
        " right knee ",
        "right:knee",
        "RKNE",
        "Ann:RKJC",
    ],
)
def test_case_and_separators_do_not_matter(name):
    assert understand(name) == ("r_knee",)


@pytest.mark.parametrize("skeleton", SKELETONS.values())
def test_the_known_skeletons_keep_their_joints(skeleton, caplog):
    names = [
        joint.replace("mouth_l", "l_mouth").replace("mouth_r", "r_mouth")
        for joint in skeleton.joints
    ]
    found = find_skeleton([name.upper() for name in names], "a")
    assert [j.replace("_", "") for j in found.joints] == [name.replace("_", "") for name in names]
    assert is_mediapipe(found) == (skeleton is MEDIAPIPE_33) and not caplog.text


def test_the_name_of_a_skeleton_may_have_any_case():
    assert find_skeleton(["COCO-17"], "a") is COCO_17


def test_a_foot_is_the_ankle_only_if_there_is_no_ankle():
    assert understand("RFoot,left_foot") == ("r_ankle", "l_ankle")
    assert understand("RFoot,RANK") == ("r_foot", "r_ankle")
    assert understand("RFoot,R.Ankle.Lat,RHip") == ("r_foot", "r_ankle_lat", "r_hip")
    assert find_skeleton(SMPL_24.joints, "a").index["l_ankle"] == 7


def test_a_centre_takes_precedence_over_a_marker_on_the_skin():
    joints = understand("R.Knee,R.KneeJoint,L_HJC,RHJC_study")
    assert joints == ("r_knee_marker", "r_knee", "l_hip", "rhjc_study")


def test_only_the_names_of_one_joint_are_refused():
    assert understand("lhip,*1,*1")[0] == "l_hip"
    with pytest.raises(InputError, match=r"a: [^,]*: left_hip, LHIP \("):
        understand("left_hip,neck,LHIP")


def test_unknown_names_are_quoted_only_if_a_joint_is_missing(caplog):
    find_skeleton([*METRO_14.joints, "Ball"], "a")
    find_skeleton([*METRO_14.joints[6:], "nose"], "a")
    assert not caplog.text
    find_skeleton(["Knöchel R", *METRO_14.joints[1:]], "a")
    assert re.search(r"a: found no r_ankle \(.*\['Knöchel R'\]", caplog.text)


def test_names_in_another_encoding_are_refused(tmp_path):
    np.savez(path := tmp_path / "a.npz", joints=["köpf".encode("latin-1")])
    with pytest.raises(InputError, match=r"a\.npz: joints\b.*save it as UTF-8"):
        get_strings(read_npz(path), path, "joints")
