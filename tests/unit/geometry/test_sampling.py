"""Sampling flow at points, from the patches around them."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from flowpose.errors import InputError
from flowpose.geometry.sampling import sample_flow, sample_flow_at_joints
from flowpose.paper.sampling import FlowSampler

WIDTH = 7
HEIGHT = 5
NAN = float("nan")
N = 3
N_ROWS = 30
N_COLUMNS = 40
FLOWS = np.random.default_rng(0).normal(0, 3, (N, N_ROWS, N_COLUMNS, 2)).astype(np.float32)
# The first field is read once more, for the image size.
INITIAL_READS = [0, 0, 1, 2]


def bilinear_field(x, y):
    """A field that bilinear interpolation reproduces."""
    return np.stack([1 + 2 * x - 3 * y + 0.5 * x * y, -4 + 0.25 * x + y], -1)


ROWS, COLUMNS = np.indices((HEIGHT, WIDTH), float)
FIELD = bilinear_field(COLUMNS, ROWS)[None]


def points(*xy):
    return np.array([xy], float)


def sample_as_paper(points, fields=FIELD):
    return FlowSampler(fields, points.shape[1])(points)


@given(st.floats(0, WIDTH - 1), st.floats(0, HEIGHT - 1))
def test_sampling_is_exact_on_bilinear_fields(x, y):
    np.testing.assert_allclose(
        sample_flow(FIELD[0], points((x, y)))[0, 0], bilinear_field(x, y), atol=1e-12
    )


@pytest.mark.parametrize("invalid", [(6.5, 1.5), (2.5, 4.1), (99, -99), (NAN, 2), (2, np.inf)])
def test_points_outside_the_image_have_no_flow_and_harm_no_others(invalid):
    np.testing.assert_allclose(
        sample_flow(FIELD[0], points(invalid, (6, 4)))[0], [[NAN, NAN], FIELD[0, 4, 6]]
    )


def test_each_frame_reads_its_own_field():
    fields = np.concatenate([FIELD, 10 * FIELD, -FIELD])
    joints = np.tile(points((2.5, 1.5)), (3, 1, 1))
    for value in (
        sample_flow_at_joints(joints[[0, 1, 2, 2]], fields),
        sample_as_paper(joints, fields),
    ):
        np.testing.assert_allclose(value[:, 0], [[1], [10], [-1]] * value[0])


@given(st.floats(0, WIDTH - 1, exclude_max=True), st.floats(0, HEIGHT - 1, exclude_max=True))
def test_paper_lookup_agrees_inside_the_last_row_and_column(x, y):
    value = sample_as_paper(points((x, y)))
    np.testing.assert_allclose(value, sample_flow(FIELD[0], points((x, y))), atol=1e-12)


@pytest.mark.parametrize(
    "point",
    [
        (6, 2.5),
        (3.5, 4),
        (-0.5, 2),
        (2, -0.5),
        (99.5, 2),
    ],
)
def test_paper_lookup_is_zero_on_the_last_row_and_column_and_outside(point):
    assert np.abs(sample_as_paper(points(point))).max() < 1e-12


@pytest.mark.parametrize(
    ("point", "pixel"),
    [((6, 4), (6, 4)), ((-7, -5), (0, 0)), ((3, -2), (3, 3))],
)
def test_paper_lookup_of_whole_numbers_reads_the_pixel_and_wraps(point, pixel):
    x, y = pixel
    np.testing.assert_allclose(sample_as_paper(points(point))[0, 0], FIELD[0, y, x])


@pytest.mark.parametrize("point", [(-8, 0), (0, -6)])
def test_paper_lookup_beyond_the_wrap_is_refused(point):
    with pytest.raises(InputError, match=r"pose: .*outside"):
        sample_as_paper(points(point))


class CountingFlows:
    """Fields that count how often they are read."""

    def __init__(self):
        self.reads = []

    def __len__(self):
        return N

    def __getitem__(self, t):
        self.reads.append(t)
        return FLOWS[t]


def test_fields_are_read_once_while_points_stay_near():
    flows, points = CountingFlows(), np.full((N, 2, 2), 15.0)
    patches = FlowSampler(flows, 2, margin=4)
    patches(points)
    for shift in (0, 3.9, -3.9):
        patches(points + shift)
    assert flows.reads == INITIAL_READS


def test_only_the_field_that_a_point_leaves_is_read_again():
    flows, points = CountingFlows(), np.full((N, 2, 2), 15.0)
    patches = FlowSampler(flows, 2, margin=4)
    patches(points)
    points[1, 0, 0] += 12
    value = patches(points)
    np.testing.assert_array_equal(value[1, 0], FLOWS[1, 15, 27])
    assert flows.reads == [*INITIAL_READS, 1]
    patches(points)
    assert len(flows.reads) == len(INITIAL_READS) + 1


@pytest.mark.slow
@given(st.integers(0, 10**6), st.integers(0, 20), st.sampled_from([5, 100]))
def test_patches_of_any_size_give_what_the_whole_fields_do(seed, margin, spread):
    rng = np.random.default_rng(seed)
    before, after = rng.normal([N_COLUMNS / 2, N_ROWS / 2], spread, (2, N, 4, 2))
    patches, whole = (FlowSampler(FLOWS, 4, m) for m in (margin, 2 * N_COLUMNS))
    for points in (before, after, np.abs(after).round() % (30, 20)):
        np.testing.assert_array_equal(patches(points), whole(points))
