"""What pictures of joints, losses, errors and actions show, as numbers."""

import numpy as np
from matplotlib.colors import to_hex
from matplotlib.figure import Figure

from flowpose.flow.true_flow_file import TrueField
from flowpose.pictures.angle_curves import draw_angle
from flowpose.pictures.drawing import save, thinned
from flowpose.pictures.error_maps import draw_error_maps, error_maps
from flowpose.pictures.moment import Moment
from flowpose.pictures.palette import COLOURS


def test_an_angle_has_its_curves_and_mean_errors():
    curves = {
        "truth": np.array([170.0, 10.0, np.nan]),
        "before": np.array([-170.0, 20.0, 0.0]),
        "after": np.array([175.0, 10.0, 0.0]),
    }
    axes, untrue = Figure().subplots(1, 2)
    draw_angle(axes, curves)
    assert [to_hex(line.get_color()).upper() for line in axes.lines] == [*map(COLOURS.get, curves)]
    np.testing.assert_array_equal(axes.lines[0].get_ydata(), curves["truth"])
    assert axes.get_title(loc="right") == "mean error 15.0° to 2.5°"
    del curves["truth"]
    draw_angle(untrue, curves)
    assert len(untrue.lines) == 2 and not untrue.get_title(loc="right")


def test_a_long_curve_has_means_over_frames_that_are_known():
    frames, values = np.arange(1, 1001), np.arange(1000.0)
    values[[0, 1, 2]], values[4:8] = np.nan, np.nan
    at, means = thinned(frames, values)
    assert len(at) == 250 and at[:3].tolist() == [2.5, 6.5, 10.5]
    np.testing.assert_array_equal(means[:3], [3, np.nan, 9.5])
    same = thinned(frames[:250], values[:250])
    np.testing.assert_array_equal(same[1], values[:250])


def moment(true_flow):
    flows = np.zeros((2, 4, 5, 2), np.float32)
    flows[0, ..., 0], flows[1, ..., 1] = 3, 4
    points = {"truth": np.zeros((14, 2))}
    return Moment(0, np.zeros((4, 5, 3), np.uint8), points, points, tuple(flows), true_flow)


def test_error_maps_are_of_the_true_flow_or_else_of_the_change(tmp_path):
    true = np.zeros((4, 5, 2), np.float32)
    true[0, 0] = np.nan
    person = np.zeros((4, 5), bool)
    person[2] = True
    known = moment(TrueField(true, person))
    maps = error_maps(known)
    for name, value in (("before", 3), ("after", 4), ("difference", 1)):
        assert np.isnan(maps[name][0, 0]) and (maps[name].ravel()[1:] == value).all()
    unknown = error_maps(moment(None))
    assert list(unknown) == ["change"] and (unknown["change"] == 5).all()
    draw_error_maps(known, tmp_path / "a.png", tmp_path / "a.pdf", title="walk")
    assert (tmp_path / "a.png").read_bytes().startswith(b"\x89PNG")


def test_the_same_picture_is_the_same_file(tmp_path):
    for name in ("a", "b"):
        figure = Figure(figsize=(1, 1))
        figure.subplots().plot([1, 2])
        save(figure, tmp_path / f"{name}.pdf", tmp_path / f"{name}.png")
    for kind in ("pdf", "png"):
        assert (tmp_path / f"a.{kind}").read_bytes() == (tmp_path / f"b.{kind}").read_bytes()
