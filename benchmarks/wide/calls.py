"""The programs of the wide benchmark that call the API, and those that measure a floor.

    python -m benchmarks.wide.calls FUNCTION [ARGUMENT ...]

Each runs in the folder of `inputs`. A floor is the work that no program could leave out.
"""

import pickle
import sys
from collections import deque
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from typing import Any, get_args

import av
import numpy as np

import flowpose
from benchmarks.wide.inputs import KEYPOINTS, PAPER_FRAMES, PAPER_STEPS
from flowpose.arrays import Frame
from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS
from flowpose.settings.extraction import FlowExport

VIDEO = "clip.mp4"
# `find_poses` leaves its result here, so that the later programs time only their own feature.
_PEOPLE = Path("api/people.pickle")
_RAFT_ITERATIONS, _N_FLOWS = 6, 3


def find_poses() -> None:
    """Estimate the poses."""
    _PEOPLE.write_bytes(pickle.dumps(flowpose.video_poses(VIDEO)))


def export(name: str) -> None:
    """Write one export, such as pose.bvh or kitti."""
    people, path = pickle.loads(_PEOPLE.read_bytes()), f"api/{name}"
    if name == "flo":
        flowpose.video_flow(VIDEO, people=people).save(path, "flo")
    elif name in get_args(FlowExport):
        saved: Any = flowpose.load("out/clip")
        saved.flows.save(path, name)
    elif name in ("page.html", "overlay.mp4", "pose.coco.json"):
        people.save(path)
    else:
        people[1].save(path)


def lift_keypoints() -> None:
    """Estimate the poses from a file of 2D keypoints."""
    flowpose.video_poses(VIDEO, estimator={"pose": {"format": "none"}, "keypoints": KEYPOINTS})


def score() -> None:
    """Refine a clip's pose, and score it against the keypoints."""
    clip = flowpose.Clip.from_video(VIDEO)
    flowpose.evaluate(clip, flowpose.refine_pose(clip))


def bootstrap() -> None:
    """Run two cycles of the paper's method."""
    weights = f"./{DOWNLOADS}/raft-sintel/raft-sintel.pth"
    flow = {"iterations": _RAFT_ITERATIONS, "precision": "int8", "weights": weights}
    clip = flowpose.Clip.from_video(VIDEO, frames=PAPER_FRAMES)
    flowpose.bootstrap(clip, flow=flow, finetuning={"max_steps": PAPER_STEPS})


def load() -> None:
    """Open the study of the paper's method, and read its table, a pose and all flows of a row."""
    study: Any = flowpose.load("results/paper")
    result = study["clip"][study.table.index[-1]]
    assert len(np.array(result.flows)) == len(result.pose.joints_2d) - 1


def score_arrays(function: str) -> None:
    """Score a row's own joints and flows as arrays, with `evaluate` or as a row of its study."""
    study: Any = flowpose.load("results/paper")
    result = study["clip"][study.table.index[-1]]
    joints, pixels, flows = result.pose.joints_camera, result.pose.joints_2d, np.array(result.flows)
    if function == "evaluate":
        flowpose.evaluate(result.clip, joints, joints_2d=pixels, axes="camera", flows=flows)
        return
    arrays = {"joints": {"clip": joints}, "joints_2d": {"clip": pixels}, "flows": {"clip": flows}}
    assert "mine" in study.with_method("mine", **arrays, axes="camera").table.index


def extract() -> None:
    """Estimate the poses of a data set."""
    flowpose.steps.extract_videos(flowpose.steps.list_videos("clips"), "api/out", {"page": False})


def decode(videos: str = VIDEO) -> None:
    """Decode each frame once."""
    deque(_decode(videos), maxlen=0)


def run_landmark_network(videos: str = VIDEO) -> None:
    """Decode each frame once, and run the landmark network once on it."""
    from flowpose.estimates.tracking.mediapipe_pose import MediaPipe

    network = MediaPipe(DETECTOR, LANDMARKS)
    for frame in _decode(videos):
        network.infer(np.ascontiguousarray(frame[:256, :256]))


def run_dis() -> None:
    """Decode each frame once, and run OpenCV's DIS in both directions."""
    import cv2

    cv2.setNumThreads(1)
    dis: Any = cv2.DISOpticalFlow.create(cv2.DISOPTICAL_FLOW_PRESET_MEDIUM)
    for one, other in pairwise(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY) for image in _decode(VIDEO)):
        dis.calc(one, other, None)
        dis.calc(other, one, None)


def run_raft() -> None:
    """Compute the three flows of two cycles with torchvision's RAFT, which is a peer."""
    import torch
    from torchvision.models.optical_flow import raft_large

    # The speed depends neither on the weights nor on the content of the crops.
    raft, crop = raft_large().eval(), torch.zeros(1, 3, 320, 256)
    with torch.no_grad():
        for _ in range(_N_FLOWS * (sum(1 for _ in _decode(VIDEO)) // 3)):
            raft(crop, crop, _RAFT_ITERATIONS)


def _decode(videos: str) -> Iterator[Frame]:
    """Yield the frames of all videos that match a pattern."""
    for video in Path().glob(videos):
        with av.open(str(video)) as file:
            file.streams.video[0].codec_context.thread_count = 1
            yield from (frame.to_ndarray(format="rgb24") for frame in file.decode(video=0))


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
