"""Ground-truth flow and masks in folders of .flo and PNG files."""

import cv2
import flow_images as files
import numpy as np
import pytest
from PIL import Image

from flowpose.errors import InputError
from flowpose.flow.flow_folder import read_true_flow
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.io.storage.true_flow_file import open_true_flow, write_true_flow
from flowpose.types.ground_truth import GroundTruthFlow

WIDTH = 60
HEIGHT = 40
N_VIDEO = 9


def header(index, crop=None, width=None, filenames=()):
    view = CropTransform.from_video_size((WIDTH, HEIGHT), crop, width)
    info = VideoInfo((WIDTH, HEIGHT), 30.0, N_VIDEO, filenames=filenames)
    return FramesHeader(np.array(index), np.array(index) / 30, info, view)


def write_flo(path, flow):
    assert cv2.writeOpticalFlow(str(path), np.ascontiguousarray(flow, np.float32))


WRITERS = {".flo": write_flo, ".png": files.write_kitti_flow}


@pytest.fixture
def folder(tmp_path, rng):
    """Write flows and masks to subfolders, and return their parent."""

    def run(flows, suffix=".flo", masks=(), occluded=()):
        for name in ("flow", "person", "occluded"):
            (tmp_path / name).mkdir()
        for t, flow in enumerate(flows):
            WRITERS[suffix](tmp_path / "flow" / f"frame_{t:04}{suffix}", flow)
        for t, mask in enumerate(masks):
            files.write_mask(tmp_path / "person" / f"{t:04}.png", mask)
        for t, mask in enumerate(occluded):
            files.write_mask(tmp_path / "occluded" / f"{t:04}.png", mask)
        return tmp_path

    return run


@pytest.fixture
def flows(rng):
    """Multiples of 1/64 px, which KITTI's format stores exactly."""
    return np.rint(rng.uniform(-30, 30, (3, HEIGHT, WIDTH, 2)) * 64).astype(np.float32) / 64


@pytest.mark.parametrize("suffix", WRITERS)
def test_flow_is_what_was_written(folder, flows, suffix):
    flow_files = read_true_flow(folder(flows, suffix) / "flow")
    pairs = list(flow_files.iter_pairs(header([1, 3, 5, 7])))
    np.testing.assert_array_equal([flow for flow, *_ in pairs], flows)
    assert all(masks == [None, None] for _, *masks in pairs)


def test_invalid_flow_is_nan(tmp_path):
    """More than 1e9 px for Middlebury, a third channel of 0 for KITTI."""
    flow = np.zeros((HEIGHT, WIDTH, 2), np.float32)
    flow[3, 4, 0] = 1.7e9
    write_flo(tmp_path / "0.flo", flow)
    stored = np.full((HEIGHT, WIDTH, 3), 2**15, np.uint16)
    stored[..., 0] = 1
    stored[3, 4, 0] = 0
    (tmp_path / "kitti").mkdir()
    cv2.imwrite(str(tmp_path / "kitti" / "0.png"), stored)
    for root in (tmp_path, tmp_path / "kitti"):
        flow_files = read_true_flow(root)
        for path in [*flow_files.flows, flow_files.flows[0]]:
            path.with_name(path.name.replace("0.", "1.")).write_bytes(path.read_bytes())
        ((flow, *_), _) = read_true_flow(root).iter_pairs(header([0, 1, 2]))
        invalid = np.isnan(flow).any(-1)
        assert invalid.sum() == 1 and invalid[3, 4]
        assert (flow[~invalid] == 0).all()


def test_crop_and_scale_apply_to_pixels_and_to_motion(folder):
    """The right half of the image, at twice the size: a motion of (3, -2) is one of (6, -4)."""
    flow = np.zeros((HEIGHT, WIDTH, 2), np.float32)
    flow[:, 30:] = 3, -2
    flow[10, 40] = 9, 9
    mask = np.zeros((HEIGHT, WIDTH), bool)
    mask[10, 40] = True
    root = folder([flow] * 2, masks=[mask] * 3)
    flow_files = read_true_flow(root / "flow", root / "person")
    (large, person, _), _ = flow_files.iter_pairs(header([0, 1, 2], crop=(30, 0, 30, 40), width=60))
    assert large.shape == (80, 60, 2) and person.shape == (80, 60)
    expected = np.full((80, 60, 2), np.float32([6, -4]))
    expected[20:22, 20:22] = 18, 18
    np.testing.assert_array_equal(large, expected)
    np.testing.assert_array_equal(person, (expected == 18).all(-1))


def test_downscaling_does_not_mix_motions(folder):
    """In frames of a third of the size, each pixel has the motion of the middle one of 3 x 3."""
    flow = np.zeros((HEIGHT, WIDTH, 2), np.float32)
    flow[:, :31] = 6, 3
    root = folder([flow] * 2)
    crop = (0, 0, 60, 39)
    (small, *_), _ = read_true_flow(root / "flow").iter_pairs(header([0, 1, 2], crop, width=20))
    expected = np.zeros((13, 20, 2))
    expected[:, :10] = 2, 1
    np.testing.assert_allclose(small, expected, rtol=1e-6)


def test_flow_is_transformed_like_keypoints(folder, rng):
    """Crop, scale and flow agree with what is done to joints."""
    flow = np.tile(np.float32([4.5, -2.25]), (HEIGHT, WIDTH, 1))
    flow_files = read_true_flow(folder([flow] * 2) / "flow")
    cropped = header([0, 1, 2], crop=(5, 3, 44, 33), width=31)
    (scaled, *_), _ = flow_files.iter_pairs(cropped)
    start = rng.uniform(10, 30, (14, 2))
    displacement = cropped.crop.to_frame(start + flow[0, 0]) - cropped.crop.to_frame(start)
    np.testing.assert_allclose(displacement, np.tile(scaled[0, 0], (14, 1)), rtol=1e-6)
    assert cropped.crop.size == scaled.shape[1::-1]


def constant_flows(n, value):
    """Make n flows that their constant value identifies."""
    return [np.full((HEIGHT, WIDTH, 2), value(t), np.float32) for t in range(n)]


@pytest.mark.parametrize("n_flows", [N_VIDEO - 1, N_VIDEO])
def test_files_may_cover_the_whole_video_if_no_frame_is_skipped(folder, n_flows):
    """The last frame may have a file, too, as in the Multi-Human Optical Flow dataset."""
    flows, masks = (
        constant_flows(n_flows, float),
        [np.full((HEIGHT, WIDTH), t % 2) for t in range(9)],
    )
    root = folder(flows, masks=masks, occluded=masks[1:])
    flow_files = read_true_flow(root / "flow", root / "person", root / "occluded")
    pairs = list(flow_files.iter_pairs(header([2, 3, 4, 5])))
    assert [flow[0, 0, 0] for flow, *_ in pairs] == [2, 3, 4]
    assert [bool(mask[0, 0]) for _, mask, _ in pairs] == [False, True, False]
    assert [bool(mask[0, 0]) for *_, mask in pairs] == [True, False, True]


def test_files_are_sorted_in_natural_order(tmp_path):
    """Masks, too: frame 10 comes after frame 9, with or without leading zeros."""
    n = 12
    for t, flow in enumerate(constant_flows(n, float)):
        write_flo(tmp_path / f"flow_{t}.flo", flow)
    (tmp_path / "person").mkdir()
    for t in range(n + 1):
        files.write_mask(tmp_path / "person" / f"{t}.png", np.full((HEIGHT, WIDTH), t > 9))
    flow_files = read_true_flow(tmp_path, tmp_path / "person")
    pairs = list(flow_files.iter_pairs(header(range(n + 1))))
    assert [flow[0, 0, 0] for flow, *_ in pairs] == list(range(n))
    assert [bool(mask[0, 0]) for _, mask, _ in pairs] == [False] * 10 + [True] * 2


IMAGE_NAMES = tuple(f"image_{frame}.jpg" for frame in range(N_VIDEO))


@pytest.fixture
def sparse_folders(tmp_path):
    """Flows, person masks and occlusion masks of the pairs that begin at the images 3 and 5.

    A flow is its frame number. A mask is the row (person) or column (occlusion) of that number.
    """
    folders = [tmp_path / name for name in ("flow", "person", "occluded")]
    for path in folders:
        path.mkdir()
    rows, columns = np.indices((HEIGHT, WIDTH))
    for frame in (3, 5):
        name = IMAGE_NAMES[frame].removesuffix(".jpg")
        write_flo(tmp_path / "flow" / f"{name}.flo", np.full((HEIGHT, WIDTH, 2), frame))
        files.write_mask(tmp_path / "person" / f"{name}.png", rows == frame)
        files.write_mask(tmp_path / "occluded" / f"{name}.png", columns == frame)
    return folders


@pytest.mark.parametrize("frames", [range(N_VIDEO), range(2, 5), range(4, 7)], ids=str)
def test_sparse_files_belong_to_the_pair_whose_first_image_has_their_name(sparse_folders, frames):
    """With the frames 4 to 6, there are as many files as pairs, but names still decide."""
    pairs = read_true_flow(*sparse_folders).iter_pairs(header(frames, filenames=IMAGE_NAMES))
    rows, columns = np.indices((HEIGHT, WIDTH))
    for frame, (flow, person, occluded) in zip(frames[:-1], pairs, strict=True):
        assert flow.shape == (HEIGHT, WIDTH, 2) and flow.dtype == np.float32
        assert person.shape == occluded.shape == (HEIGHT, WIDTH)
        if frame in (3, 5):
            assert (flow == frame).all()
            np.testing.assert_array_equal(person, rows == frame)
            np.testing.assert_array_equal(occluded, columns == frame)
        else:
            assert np.isnan(flow).all() and not person.any() and not occluded.any()


@pytest.mark.parametrize("mask", ["person", "occluded"])
def test_a_sparse_flow_without_its_mask_is_refused(tmp_path, sparse_folders, mask):
    (tmp_path / mask / "image_5.png").unlink()
    flow_files = read_true_flow(*sparse_folders)
    with pytest.raises(InputError, match=r"image_5\.flo: .*mask"):
        list(flow_files.iter_pairs(header(range(N_VIDEO), filenames=IMAGE_NAMES)))


@pytest.mark.parametrize(
    ("step", "filenames"), [(1, ()), (2, IMAGE_NAMES)], ids=["video file", "every second image"]
)
def test_sparse_files_need_consecutive_images(sparse_folders, step, filenames):
    flow_files = read_true_flow(*sparse_folders)
    with pytest.raises(InputError, match=r"flow: .*\b2\b.*images"):
        next(flow_files.iter_pairs(header(range(0, N_VIDEO, step), filenames=filenames)))


def test_flow_of_consecutive_frames_is_refused_if_frames_are_skipped(folder):
    flow_files = read_true_flow(folder(constant_flows(N_VIDEO - 1, float)) / "flow")
    with pytest.raises(InputError, match=r"flow: .*\b8\b.*\b3\b.*frames.step: 1"):
        next(flow_files.iter_pairs(header([0, 2, 4, 6])))


def test_masks_of_other_frames_are_refused(folder):
    root = folder(constant_flows(3, float), masks=[np.ones((HEIGHT, WIDTH), bool)] * 3)
    flow_files = read_true_flow(root / "flow", root / "person")
    with pytest.raises(InputError, match=r"person: .*\b3\b.*\b4\b"):
        next(flow_files.iter_pairs(header([0, 2, 4, 6])))


def test_files_of_another_size_than_the_video_are_refused(folder):
    root = folder([np.zeros((HEIGHT, WIDTH // 2, 2))] * 3)
    with pytest.raises(InputError, match=r"frame_0000.flo: .*30 x 40.*60 x 40"):
        next(read_true_flow(root / "flow").iter_pairs(header([0, 1, 2, 3])))


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("0.flo", r"0.flo: .*Middlebury"),
        ("0.png", r"0.png: .*image"),
    ],
)
@pytest.mark.parametrize("content", [b"", b"PIEH" + b"\x7f" * 1000])
def test_a_damaged_file_is_named(tmp_path, name, message, content):
    for n in range(2):
        (tmp_path / name.replace("0", str(n))).write_bytes(content)
    with pytest.raises(InputError, match=message):
        next(read_true_flow(tmp_path).iter_pairs(header([0, 1, 2])))


def test_a_truncated_file_is_named(folder):
    root = folder([np.zeros((HEIGHT, WIDTH, 2))] * 2) / "flow"
    content = (root / "frame_0001.flo").read_bytes()
    (root / "frame_0001.flo").write_bytes(content[:-8])
    with pytest.raises(InputError, match=r"frame_0001.flo: .*truncated"):
        list(read_true_flow(root).iter_pairs(header([0, 1, 2])))


def test_an_image_without_flow_is_refused(tmp_path):
    for n in range(2):
        files.write_mask(tmp_path / f"{n}.png", np.ones((HEIGHT, WIDTH), bool))
    with pytest.raises(InputError, match=r"pictures \(.png\).*KITTI"):
        read_true_flow(tmp_path)


@pytest.mark.parametrize("suffix", WRITERS)
def test_pictures_beside_the_flows_are_ignored(folder, suffix):
    root = folder([np.full((HEIGHT, WIDTH, 2), t) for t in (1, 2)], suffix) / "flow"
    for t, mode in enumerate(["RGB", "RGBA", "I;16"]):
        Image.new(mode, (WIDTH, HEIGHT)).save(root / f"frame_{t:04}_picture.png")
    pairs = read_true_flow(root).iter_pairs(header([0, 1, 2]))
    assert [flow.mean() for flow, *_ in pairs] == [1, 2]


def test_a_damaged_png_is_not_taken_for_a_picture(folder):
    root = folder([np.zeros((HEIGHT, WIDTH, 2))] * 2, ".png") / "flow"
    (root / "frame_0001.png").write_bytes(b"\x89PNG")
    with pytest.raises(InputError, match=r"frame_0001.png: .*damaged"):
        list(read_true_flow(root).iter_pairs(header([0, 1, 2])))


@pytest.mark.parametrize("suffix", [".pfm", ".flo5", ".flo"])
def test_another_format_is_named_and_not_called_damaged(tmp_path, suffix):
    for n in range(2):
        (tmp_path / f"{n}{suffix}").write_bytes(b"\x89HDF" if suffix == ".flo5" else b"PF\n")
        Image.new("RGB", (WIDTH, HEIGHT)).save(tmp_path / f"{n}.png")
    with pytest.raises(InputError, match=r"\.(pfm|flo5).*KITTI") as error:
        list(read_true_flow(tmp_path).iter_pairs(header([0, 1, 2])))
    assert "again" not in str(error.value)


def test_folders_without_files_or_with_two_formats_are_refused(tmp_path, folder, flows):
    with pytest.raises(InputError, match=r"none: .*no flow"):
        read_true_flow(tmp_path / "none")
    root = folder(flows)
    with pytest.raises(InputError, match=r"person: .*mask"):
        read_true_flow(root / "flow", root / "person")
    files.write_kitti_flow(root / "flow" / "more.png", flows[0])
    with pytest.raises(InputError, match=r"flow: .*\.flo.*\.png"):
        read_true_flow(root / "flow")


@pytest.mark.parametrize("masks", [["person", "occluded"], []])
def test_true_flow_survives_a_round_trip_through_hdf5(tmp_path, provenance, flows, masks, rng):
    flows[1, 2, 3] = np.nan
    fields = [
        GroundTruthFlow(
            flow, **{"person": None} | {name: rng.random(flow.shape[:2]) < 0.5 for name in masks}
        )
        for flow in flows
    ]
    path = tmp_path / "true_flow.h5"
    write_true_flow(path, fields, provenance)
    with open_true_flow(path) as read:
        assert len(read) == 3
        for t, field in enumerate(fields):
            for name in ("flow", "person", "occluded"):
                np.testing.assert_array_equal(getattr(read[t], name), getattr(field, name))


@pytest.mark.parametrize(
    ("background", "person", "dtype"),
    [
        (0, 1, np.uint16),
        ([0, 0, 0], [0, 0, 1], np.uint8),
        ([0, 0, 0, 255], [9, 0, 0, 255], np.uint8),
        ([255, 255, 255, 0], [9, 0, 0, 255], np.uint8),
        ([0, 0, 0, 0], [0, 0, 0, 255], np.uint8),
        ([0, 255], [1, 255], np.uint8),
        (0, 1, "palette"),
    ],
)
def test_a_mask_is_what_is_neither_black_nor_transparent(folder, flows, background, person, dtype):
    root, masks = folder(flows), np.zeros((4, HEIGHT, WIDTH), bool)
    masks[0, 3], masks[2, :, 5] = True, True
    # The names are times, and macOS has added its files.
    for name, mask in zip(["0.05", "0.1", "0.15", "0.2"], masks, strict=True):
        values = np.array([background, person], np.uint8 if dtype == "palette" else dtype)
        image = Image.fromarray(values[mask.astype(int)])
        if dtype == "palette":
            image.putpalette([0, 0, 0, 0, 0, 1])
        image.save(root / "person" / f"{name}.png")
        (root / "person" / f"._{name}.png").write_text("metadata")
    (root / "flow" / "._frame_0000.flo").write_text("metadata")
    pairs = read_true_flow(root / "flow", root / "person").iter_pairs(header([1, 3, 5, 7]))
    np.testing.assert_array_equal([mask for _, mask, _ in pairs], masks[:3])
