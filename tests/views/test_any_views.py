"""No motion can fail the fusion: it gives a pose or an InputError."""

from contextlib import suppress
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from phones import Phone, load_motion

from flowpose.errors import InputError
from flowpose.settings import PoseSettings
from flowpose.views.bundle_adjustment import Alignment, adjust_bundle
from flowpose.views.calibration_formats import write_calibration
from flowpose.views.fuse_views import fuse_views
from flowpose.views.view_pose import ViewPose


@st.composite
def motions(draw):
    """A take that is played at changing speeds, which may be 0, and that may travel."""
    take = load_motion(draw(st.sampled_from(["box", "walk", "squat", "hop"])))
    speeds = draw(st.lists(st.sampled_from([1, 0, 2, -1]), min_size=1, max_size=4))
    knots = np.linspace(0, 4, len(speeds) + 1)
    played = np.cumsum([1, *(speeds * np.diff(knots))]).clip(0, 6)
    velocity = np.array([draw(st.sampled_from([0, 0.5])), 0, 0])
    return lambda time: take(np.interp(time, knots, played)) + time[:, None, None] * velocity


def phones(name):
    return st.builds(
        Phone,
        st.just(name),
        azimuth_deg=st.sampled_from([0, 90, 180, 3]),
        start=st.sampled_from([0, 0.25, 1]),
        duration=st.sampled_from([2.5, 1.5, 1.1, 1]),
        fps=st.sampled_from([15, 30, 5, 2]),
    )


# The frames in which a view does not find the person.
GAPS = st.sampled_from([slice(0), slice(0), slice(4), slice(5, 14), slice(1, None, 2)])


def film_with_gap(phone, motion, gap):
    first = phone.estimate(motion)
    confidence = first.keypoints.confidence.copy()
    confidence[gap] = 0
    pose = replace(first.pose, missing=tuple(range(len(confidence))[gap]))
    keypoints = replace(first.keypoints, confidence=confidence)
    return phone.refine(replace(first, pose=pose, keypoints=keypoints))


@pytest.mark.slow
@settings(max_examples=40)
@given(
    motion=motions(),
    other_motion=st.none() | motions(),
    cameras=st.tuples(phones("a"), phones("b")),
    gaps=st.tuples(GAPS, GAPS),
    offset_error=st.sampled_from([None, 0, 0.15, -1]),
    is_calibrated=st.booleans(),
)
def test_any_two_views_give_a_pose_or_an_input_error(
    tmp_path_factory, motion, other_motion, cameras, gaps, offset_error, is_calibrated
):
    views = list(map(film_with_gap, cameras, (motion, other_motion or motion), gaps))
    offset = None if offset_error is None else cameras[1].start - cameras[0].start + offset_error
    calibration = tmp_path_factory.mktemp("views") / "cameras.toml" if is_calibrated else None
    if calibration:
        write_calibration(calibration, {phone.name: phone.calibration for phone in cameras})
    with suppress(InputError):
        fused = fuse_views(views, PoseSettings(), offsets=[offset], calibration=calibration)
        assert np.isfinite(fused.refined.pose.joints_camera).all()
        assert all(
            np.isfinite([view.offset, view.reprojection_error_m]).all() for view in fused.views
        )


def test_the_adjustment_does_not_follow_a_path_out_of_the_overlap():
    def glide(time):
        return load_motion("box")(0 * time) + (time - 2)[:, None, None] * [1, 0, 0]

    # The calibration puts the people 1 m apart. A shift of 1 s mends that, and leaves no frame.
    cameras = Phone("a", 10, duration=2, fps=15), Phone("b", 95, start=2, duration=2, fps=15)
    filmed = [phone.film(glide) for phone in cameras]
    views = [
        ViewPose.from_refined(view.first, view.refined, phone.calibration)
        for view, phone in zip(filmed, cameras, strict=True)
    ]
    extrinsics = cameras[1].calibration.extrinsics @ np.linalg.inv(
        cameras[0].calibration.extrinsics
    )
    assert adjust_bundle(views, [Alignment(), Alignment(1.0, extrinsics)])[1].offset < 1.11
