"""A lazy flow leaves its caller alone, and is of the video as it was at the call."""

import os
from concurrent.futures import ThreadPoolExecutor

import cv2
import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_small
from video_files import write_video

import flowpose

FRAMES = make_scene(5, (128, 128), (3, -2)).frames


class Difference(torch.nn.Module):
    """Its flow tells the pairs apart."""

    def __init__(self):
        super().__init__()
        self.gain = torch.nn.Parameter(torch.tensor(10.0))

    def forward(self, image, next_image):
        assert not torch.is_autocast_enabled("cpu") and torch.get_default_dtype() == torch.float32
        return self.gain * (next_image - image)[:, :2]


def make_flows(video=FRAMES, network=None, **keys):
    return flowpose.video_flow(video, fps=24, people=0, network=network or Difference(), **keys)


@pytest.mark.parametrize("build", [Difference, raft_small])
def test_the_body_of_a_loop_has_the_callers_settings_and_random_numbers(build):
    flows = make_flows(FRAMES[:3], build(), flow={} if build is Difference else {"iterations": 1})
    torch.manual_seed(0)
    expected, drawn = [torch.rand(1) for _ in range(4)], []
    torch.manual_seed(0)
    with torch.no_grad(), torch.autocast("cpu"):
        for _ in (flow for _ in range(2) for flow in flows):
            assert not torch.is_grad_enabled() and torch.is_autocast_enabled("cpu")
            drawn.append(torch.rand(1))
        next(abandoned := iter(flows))
    del abandoned
    assert drawn == expected and torch.is_grad_enabled()


@pytest.fixture
def calls(monkeypatch):
    """The list of the network's calls, which grows with each computed flow."""
    calls, forward = [], Difference.forward
    monkeypatch.setattr(Difference, "forward", lambda *args: calls.append(1) or forward(*args))
    return calls


def test_exports_compute_each_flow_once(calls, tmp_path):
    flows = make_flows()
    calls.clear()
    expected, n_calls = np.asarray(flows), len(calls)
    calls.clear()
    flows[1:3].save(tmp_path / "part", "flo")
    flows.save(tmp_path / "flow.mp4")
    flows.save(tmp_path / "flo", "flo")
    flows.save(tmp_path / "flow.h5")
    np.testing.assert_array_equal(flows, expected)
    assert len(calls) == n_calls > 0
    np.testing.assert_array_equal(
        cv2.readOpticalFlow(f"{tmp_path}/flo/000003_000004.flo"), expected[3]
    )
    flows.save(tmp_path / "both.h5", backward=True)
    calls.clear()
    np.testing.assert_array_equal([pair.backward for pair in flows.with_backward()], -expected)
    assert not calls


def test_an_export_keeps_nothing_on_a_full_disk(calls, tmp_path, monkeypatch):
    monkeypatch.setattr("flowpose.api.kept_flows.measure_free", lambda _: 0)
    (flows := make_flows()).save(tmp_path / "flo", "flo")
    calls.clear()
    flow = cv2.readOpticalFlow(f"{tmp_path}/flo/000000_000001.flo")
    assert np.array_equal(flows[0], flow) and calls


def test_two_loops_run_side_by_side_also_in_two_threads():
    flows = make_flows()
    with ThreadPoolExecutor(1) as pool:
        for t, (one, other) in enumerate(zip(flows, flows, strict=True)):
            in_thread = pool.submit(flows.__getitem__, t).result(timeout=30)
            np.testing.assert_array_equal([one, one], [other, in_thread])


@pytest.mark.parametrize("part", [np.s_[1:3], np.s_[-1:], np.s_[::2], np.s_[::-1], np.s_[3:1]])
def test_a_slice_is_like_that_of_an_array(part):
    flows = make_flows()
    np.testing.assert_array_equal(flows[part], np.asarray(flows)[part], strict=True)


def test_a_slice_is_saved_with_the_numbers_of_its_frames(tmp_path):
    flows = make_flows()
    flows[1:][1:2].save(tmp_path, "flo")
    np.testing.assert_array_equal(cv2.readOpticalFlow(f"{tmp_path}/000002_000003.flo"), flows[2])


def test_grey_and_float_frames_give_the_same_flow():
    grey = FRAMES[..., 0]
    expected = np.asarray(make_flows(np.stack([grey] * 3, -1)))
    for frames in grey, grey[..., None], grey / 255, np.float32(grey), torch.tensor(grey) / 255:
        np.testing.assert_array_equal(make_flows(frames), expected)


def test_later_changes_of_the_frames_and_the_network_do_not_count():
    flows = make_flows(frames := FRAMES.copy(), network := Difference())
    frames[1] = 0
    network.gain.data *= 2
    np.testing.assert_array_equal(flows, make_flows())


def test_a_video_may_not_change_but_the_working_directory_may(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    status = write_video(path := tmp_path / "a.mkv", FRAMES, "ffv1").stat()
    flows = make_flows("a.mkv")
    monkeypatch.chdir("/")
    next(loop := iter(flows))
    path.chmod(0o600)
    path.touch()
    next(loop)
    # The edit keeps the size and the date.
    path.write_bytes(path.read_bytes().replace(b"Lavf", b"lavf"))
    os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
    for read in lambda: next(loop), lambda: flows[0]:
        with pytest.raises(flowpose.InputError, match=r"a.mkv: .*changed"):
            read()


def test_an_image_may_not_change_during_a_loop(tmp_path):
    for t, frame in enumerate(FRAMES):
        cv2.imwrite(f"{tmp_path}/{t}.png", frame)
    flows = make_flows(tmp_path)
    (tmp_path / "notes.txt").touch()
    next(loop := iter(flows))
    cv2.imwrite(f"{tmp_path}/3.png", FRAMES[0])
    with pytest.raises(flowpose.InputError, match=f"{tmp_path.name}: .*changed"):
        list(loop)


@pytest.mark.slow
def test_the_exact_raft_runs_all_iterations_as_torchvision_does():
    torch.manual_seed(0)
    raft = raft_small().eval()
    # With small steps, the fast mode stops early.
    for weights in raft.update_block.flow_head.conv2.parameters():
        weights.data *= 0.05
    images = torch.tensor(FRAMES[:2]).permute(0, 3, 1, 2).contiguous() / 127.5 - 1
    with torch.no_grad():
        expected = raft(images[:1], images[1:], 20)[-1][0].permute(1, 2, 0).numpy()
    np.testing.assert_allclose(make_flows(network=raft, flow="raft-exact")[0], expected, atol=1e-3)
    assert np.abs(make_flows(network=raft, flow="raft")[0] - expected).max() > 0.1


def test_one_flow_of_a_folder_touches_only_its_two_images(tmp_path, monkeypatch):
    for t in range(40):
        cv2.imwrite(f"{tmp_path}/{t}.png", FRAMES[t % 2])
    flows, touched = make_flows(tmp_path), set()
    with monkeypatch.context() as patch:
        stat = os.stat
        patch.setattr(os, "stat", lambda path, **keys: touched.add(str(path)) or stat(path, **keys))
        patch.setattr(os, "scandir", None)
        flow = flows[30]
    np.testing.assert_array_equal(flow, flows[0])
    images = {path for path in touched if path.endswith(".png")}
    assert images == {f"{tmp_path}/30.png", f"{tmp_path}/31.png"}
    cv2.imwrite(f"{tmp_path}/2a.png", FRAMES[0])
    with pytest.raises(flowpose.InputError, match=f"{tmp_path.name}: .*changed"):
        flows[30]
