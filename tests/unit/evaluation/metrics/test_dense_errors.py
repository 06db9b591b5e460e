import numpy as np
import pytest
from scoring import flow_metrics

from flowpose.evaluation.metrics.flow import _region_masks
from flowpose.types.ground_truth import GroundTruthFlow

HEIGHT, WIDTH = 120, 90


@pytest.fixture
def person():
    """A box of 100 x 30 px: 2 % of its height are 2 px."""
    person = np.zeros((HEIGHT, WIDTH), bool)
    person[10:110, 30:60] = True
    return person


def static_flow(person, occluded=None):
    return GroundTruthFlow(np.zeros((HEIGHT, WIDTH, 2), np.float32), person, occluded)


def dense_errors(flows, fields):
    """The errors that have values, by name."""
    return {
        name: values.mean()
        for name, values in flow_metrics(flows, true_flows=fields).items()
        if values.valid.all()
    }


def test_the_border_is_two_percent_of_the_height_on_both_sides(person):
    masks = _region_masks(static_flow(person, occluded=person))
    assert list(masks) == ["everywhere", "person", "background", "border", "matched", "unmatched"]
    border = masks["border"]
    # Along a row and a column through the middle of the box.
    assert np.flatnonzero(border[60]).tolist() == [28, 29, 30, 31, 58, 59, 60, 61]
    assert np.flatnonzero(border[:, 45]).tolist() == [8, 9, 10, 11, 108, 109, 110, 111]
    assert not border[7].any(), "corners are rounded"
    assert (masks["person"] == person).all() and (masks["background"] == ~person).all()
    assert masks["everywhere"].all()


def test_a_small_person_has_a_border_of_a_pixel():
    person = np.zeros((HEIGHT, WIDTH), bool)
    person[50:60, 50:54] = True
    assert np.flatnonzero(_region_masks(static_flow(person))["border"][55]).tolist() == [
        49,
        50,
        53,
        54,
    ]


def test_the_edge_of_the_image_is_not_a_border_of_the_person(person):
    person[:, 30:] = True
    assert not _region_masks(static_flow(person))["border"][:, 40:].any()


def test_each_region_has_the_mean_of_its_pixels(person):
    """The flow is off by 3 px on the person, 1 px elsewhere, and its truth is unknown on top."""
    flow = np.where(person[..., None], np.float32([0, 3]), np.float32([1, 0]))
    field = static_flow(person)
    field.flow[:40] = np.nan
    errors = dense_errors([flow], [field])
    person_fraction = person[40:].mean()
    assert errors["epe_person_px"] == 3 and errors["epe_background_px"] == 1
    assert errors["epe_everywhere_px"] == pytest.approx(3 * person_fraction + 1 - person_fraction)
    # 2 px on each side, but for the corners.
    assert errors["epe_border_px"] == pytest.approx(2, abs=0.05)


def test_pixels_count_equally_in_all_pairs(person):
    """The person has 3,000 px in one pair and 1,000 px in another, as in a benchmark's mean."""
    smaller = person.copy()
    smaller[:, 40:] = False
    unknown = static_flow(person)
    unknown.flow[:] = np.nan
    flows = np.stack([np.full((HEIGHT, WIDTH, 2), (0, px), np.float32) for px in (1, 5, 99, 2)])
    fields = [
        static_flow(person),
        static_flow(smaller),
        unknown,
        static_flow(np.zeros_like(person)),
    ]
    errors = dense_errors(flows, fields)
    assert errors["epe_person_px"] == pytest.approx((3 * 1 + 1 * 5) / 4)
    assert errors["epe_everywhere_px"] == pytest.approx((1 + 5 + 2) / 3)


def test_matched_pixels_are_those_that_the_next_frame_shows(person):
    flow = np.where(person[..., None], np.float32([0, 3]), np.float32([1, 0]))
    errors = dense_errors([flow], [static_flow(None, occluded=person)])
    assert errors["epe_matched_px"] == 1 and errors["epe_unmatched_px"] == 3
    assert "epe_person_px" not in errors


def test_rates_of_small_errors_and_of_outliers():
    """Errors of 0.5, 1, 2.9, 4 and 6 px, where the motion is 100 px: 5 % are 5 px."""
    truth = np.full((1, 5, 2), (100, 0), np.float32)
    flow = truth + np.float32([0.5, 1, 2.9, 4, 6])[None, :, None] * np.float32([0, 1])
    errors = dense_errors([flow], [GroundTruthFlow(truth, None)])
    rates = {
        name: errors[name]
        for name in (
            "epe_below_1_percent",
            "epe_below_3_percent",
            "epe_below_5_percent",
            "fl_percent",
        )
    }
    assert rates == {
        "epe_below_1_percent": 20,
        "epe_below_3_percent": 60,
        "epe_below_5_percent": 80,
        "fl_percent": 20,
    }
    slower = GroundTruthFlow(truth - np.float32([50, 0]), None)
    assert dense_errors([flow - np.float32([50, 0])], [slower])["fl_percent"] == 40


def test_without_a_person_all_pixels_are_background(person):
    errors = dense_errors(np.ones((1, HEIGHT, WIDTH, 2), np.float32), [static_flow(None)])
    assert errors["epe_everywhere_px"] == pytest.approx(np.sqrt(2))
    assert [name for name in errors if not name.startswith("crop_")] == [
        "epe_background_px",
        "epe_everywhere_px",
        "epe_below_1_percent",
        "epe_below_3_percent",
        "epe_below_5_percent",
        "fl_percent",
    ]
