"""Whether views belong together: the learned decision, the sound, mirrors and bad frames."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from check_pairs import FIRST_SEED, judge, summarise
from filmed_pairs import RIGHT, film, make_pairs
from phones import Phone, load_motion
from train_pairs import fit_model, measure_pairs
from true_steps import read_recordings, to_joints

from flowpose.errors import InputError
from flowpose.geometry.skeletons import MIRRORED
from flowpose.views.evidence import Features, measure_evidence
from flowpose.views.matching import align_views, match_view
from flowpose.views.view_pose import ViewPose

MOCAP = Path(__file__).parents[2] / "resources/mocap"


def load_take(name, file="takes.npz"):
    return to_joints(np.load(MOCAP / file)[name])


def film_both(first, other, noise=1.0):
    rng = np.random.default_rng(3)
    view = film(rng, first, 20, noise)
    return view, film(rng, other, 100, noise).scale_to(view)


def match(first, other, **known):
    return match_view(first, [other], where="a and b", **known)


@pytest.fixture(scope="module")
def boxing():
    """Two views of one take. The second begins 1 s later."""
    take = load_take("box")
    return film_both(take[:90], take[30:120])


def test_views_of_one_take_are_matched_without_a_doubt(boxing):
    found = match(*boxing)
    assert (found.start.offset, found.doubt) == (pytest.approx(1, abs=0.02), "")


@pytest.mark.parametrize("error_s", [-0.1, 0.1])
def test_the_evidence_corrects_an_offset_that_is_nearly_right(boxing, error_s):
    assert measure_evidence(*boxing, 1 + error_s).offset == pytest.approx(1, abs=0.04)


@pytest.mark.parametrize("known", [{}, {"offset": 0.0}, {"sound_offset": 0.0}])
def test_two_walkers_are_refused_and_not_told_to_set_an_offset(known):
    views = film_both(load_take("walk")[:90], load_take("stroll")[:90])
    with pytest.raises(InputError, match="not show the same motion") as error:
        match(*views, **known)
    assert "set offset" not in str(error.value).lower()


def test_a_calibration_does_not_make_two_walkers_one():
    views = film_both(load_take("walk")[:90], load_take("stroll")[:90])
    with pytest.raises(InputError, match="not show the same motion"):
        match(*views, offset=0.0, extrinsics=np.eye(4))


def test_a_sound_that_contradicts_the_only_offset_gives_a_doubt(boxing):
    found = match(*boxing, sound_offset=-0.5)
    assert found.start.offset == pytest.approx(1, abs=0.02)
    assert "audio tracks match at another offset, -0.50 s" in found.doubt
    assert match(*boxing, sound_offset=1.03)[2:] == ("sound", "")


@pytest.mark.parametrize("offset", [None, 1.0])
def test_a_mirrored_video_is_named(offset):
    take = load_take("box")[:, :14]
    views = film_both(take[:90], take[30:120, MIRRORED] * [-1, 1, 1])
    with pytest.raises(InputError, match=r"mirror image .* selfie"):
        match(*views, offset=offset)


def test_a_mirrored_walk_is_not_taken_for_the_next_step():
    take = load_take("walk")[:, :14]
    with pytest.raises(InputError, match="mirror image"):
        match(*film_both(take[:120], take[:120, MIRRORED] * [-1, 1, 1]))


@pytest.mark.parametrize("bad_view", [0, 1])
def test_bad_frames_at_the_start_of_a_track_do_not_shift_the_offset(bad_view):
    def find_offset(views):
        return align_views(views, [match(*views, offset=0.0).start])[1][1].offset

    views = list(film_both(*[load_take("sit")[:90]] * 2))
    clean = find_offset(views)
    # The track begins too low, and slides onto the person in four frames.
    view = views[bad_view]
    keypoints = view.observations.keypoints.copy()
    keypoints[:4, :, 1] += np.linspace(0.4, 0.1, 4)[:, None] / view.root[:4, 2:]
    keypoints[:4] += np.random.default_rng(0).normal(0, 0.1, (14, 2)) / view.root[0, 2]
    views[bad_view] = replace(view, observations=replace(view.observations, keypoints=keypoints))
    assert find_offset(views) == pytest.approx(clean, abs=0.25 / 30)


def test_the_bone_noise_tells_an_exact_estimate_from_a_rough_one():
    phone, motion = Phone("a", 20, duration=1.5), load_motion("box")
    view = phone.film(motion)
    assert ViewPose.from_refined(view.first, view.refined).bone_noise > 0.01
    assert film(np.random.default_rng(0), load_take("box"), 20, noise=0).bone_noise < 0.002


@pytest.mark.slow
def test_few_pairs_of_other_people_are_misjudged():
    recordings = list(read_recordings(MOCAP / "feet", "test"))
    table = summarise(map(judge, make_pairs(recordings, range(FIRST_SEED, FIRST_SEED + 10))))
    assert table.loc["all wrong pairs", "fused"] == 0
    # One of these ten. Only the benchmark has enough pairs to show a rate of 5 %.
    assert table.loc[RIGHT, "called different"] <= 10 and table.loc[RIGHT, "fused"] > 40


@pytest.mark.slow
def test_the_training_learns_that_errors_speak_against_a_pair():
    recordings = list(read_recordings(MOCAP / "feet", "training"))
    model = fit_model(measure_pairs(recordings, range(8)))
    assert Features(*model.coefficients).epipolar_error < -1
    assert model.refuse_below < model.warn_below
