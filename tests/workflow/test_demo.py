"""The demo with its real weights, but with one camera, fewer frames and smaller ones."""

import numpy as np
import pytest
import yaml
from refining import refine_pose
from toy import ONE_THREAD, ROOT, Project, copy_sources

import flowpose
from flowpose.evaluation.metrics.flow import end_point_errors
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.sampling import sample_flow_at_joints
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_keypoints, read_pose
from flowpose.labels.datasets.joint_labels import read_multiview
from flowpose.settings import DEFAULT_DOWNLOADS, FlowSettings

IMPROVED = ["mpjpe_mm", "pa_mpjpe_mm", "accel_mm", "epe_px"]


def distances_from_flow(folder):
    """How far the joints move from where the flow leads, px: refined with and without the flow.

    This shows that the refinement uses the flow. Errors do not, because smoothing alone reduces
    them, too.
    """
    initial = folder / "estimators/mediapipe"
    estimate, header = read_pose(initial / "pose_0.h5"), read_header(initial / "pose_0.h5")
    keypoints = read_keypoints(initial / "keypoints.h5")
    refined = read_pose(folder / "guided/mediapipe.raft-int8.guided/pose_1.h5")
    with open_flows(folder / "flows/raft-int8/flow_0.h5") as flows:
        given = (estimate, keypoints, flows, PinholeCamera.from_header(header), header.time)
        without = refine_pose(*given, fb_errors=flows.fb_errors, follow_flow=False)
        return [
            np.nanmedian(np.abs(np.diff(joints, axis=0) - sample_flow_at_joints(joints, flows)))
            for joints in (refined.joints_2d, without.joints_2d)
        ]


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    folder = tmp_path_factory.mktemp("demo") / "project"
    copy_sources(folder)
    demo = Project(folder, configfile=None)
    path = demo.folder / "config" / "config.yaml"
    config = yaml.safe_load(path.read_text())
    del config["sequences"]["cam01"]
    # Tests use only the package registry.
    weights = DEFAULT_DOWNLOADS["raft-sintel"]
    config["downloads"] = {"raft-sintel": {key: weights[key] for key in weights.keys() - {"url"}}}
    # Smaller frames take a third of the time.
    config["frames"] |= {"first": 30, "count": None, "width": 224}
    # The last test has the paper's method.
    config["methods"] = [{"algorithm": "guided"}]
    path.write_text(yaml.safe_dump(config))
    run = demo.snakemake(*ONE_THREAD)
    assert run.ok, run.text
    return demo


@pytest.mark.slow
def test_demo_gets_better(demo):
    table = demo.read_table()
    errors = table.set_index("method")[IMPROVED]
    assert set(table["sequence"]) == {"cam04"}
    assert (errors.loc["guided"] < errors.loc["initial estimate"]).all(), errors
    with_flow, without = distances_from_flow(demo.folder / "results" / "demo" / "cam04")
    assert with_flow < 0.9 * without
    assert "Nothing to be done" in demo.snakemake(*ONE_THREAD).text


@pytest.mark.release
def test_the_fast_finetuning_lowers_the_error_of_rafts_flow(downloads):
    """One view of the demo at 192 px. With BatchNorm in training mode, this view got worse."""
    demo = yaml.safe_load((ROOT / "config" / "config.yaml").read_text())
    view = demo["sequences"]["cam04"]
    clip = flowpose.Clip.from_video(
        downloads(view["video"]),
        crop=view["crop"],
        frames=demo["frames"] | {"width": 192},
        estimator={"file": ROOT / view["estimators"]["mediapipe"]["file"], "camera": "cam04"},
    )
    flow = {"weights": downloads(FlowSettings().weights)}
    joints = read_multiview(ROOT / view["truth"]["file"], "cam04").joints_2d[clip.header.index]
    initial = flowpose.steps.estimate_flow(clip, flow=flow)
    network = flowpose.steps.finetune(clip, clip.pose, flows=initial, flow=flow)
    finetuned = flowpose.steps.estimate_finetuned_flow(clip, network, initial, flow=flow)
    before, after = (
        end_point_errors(np.asarray(flows), clip.header.crop.to_frame(joints)).mean()
        for flows in (initial, finetuned)
    )
    assert after < 0.95 * before
