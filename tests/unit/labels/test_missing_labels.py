"""Labels that cannot be matched to frames are refused or named, and never scored shifted."""

import numpy as np
import pytest

from flowpose.doubts import collect_doubts
from flowpose.errors import InputError
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.joints.timeline import Timeline
from flowpose.labels.assemble_true_flow import check_true_flows
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.types.ground_truth import Labels


def folder(first):
    info = VideoInfo((32, 32), 10.0, 4, filenames=tuple(f"f{first + n}.png" for n in range(4)))
    return FramesHeader.for_all_frames(info, np.arange(4) / 10)


def read_labels(header, n_rows):
    joints_3d, joints_2d = (np.full((n_rows, 14, d), np.nan) for d in (3, 2))
    fields = {"skeleton_3d": METRO_14, "skeleton_2d": METRO_14}
    assemble_truth(
        Labels(source="a.npz", joints_3d=joints_3d, joints_2d=joints_2d, **fields), header
    )


def read_estimates(header, n_rows):
    Timeline(header).locate("a.npz", np.arange(n_rows), n_rows, is_array=True)


@pytest.mark.parametrize("read", [read_labels, read_estimates])
def test_surplus_rows_are_refused_if_the_first_images_may_be_missing(read):
    for first, n_rows in (0, 6), (2, 4), (100, 5):
        read(folder(first), n_rows)
    for first, n_rows in (1, 5), (2, 6), (3, 6):
        with pytest.raises(InputError, match=rf"a.npz: {n_rows} .* 4 .*f{first}.png"):
            read(folder(first), n_rows)


def test_a_true_flow_is_unscored_only_without_any_valid_pixel():
    flows, frames = np.full((3, 32, 32, 2), np.nan, np.float32), np.zeros((4, 32, 32, 3), np.uint8)
    for kinds in ["unscored"], []:
        with collect_doubts() as doubts:
            check_true_flows(flows, frames, folder(0), "flow")
        assert [doubt.kind for doubt in doubts] == kinds
        flows[2, 5, 5] = 0
