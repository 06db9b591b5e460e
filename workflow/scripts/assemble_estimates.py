"""Rule estimates: the estimated pose and keypoints, from any format."""

from dataclasses import replace
from importlib import import_module

from jobs import job, read_input, warn
from flowpose.errors import NobodyFoundError
from flowpose.geometry.camera import PinholeCamera, set_intrinsics
from flowpose.geometry.frames import FramesHeader
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import write_keypoints, write_pose
from flowpose.pose.assembly import (
    assemble_estimates,
    convert_detections_to_video,
    make_empty_estimates,
)
from flowpose.types.pose import RefinedPose


def read_estimates(pose_reader: dict, keypoint_reader: dict, header: FramesHeader):
    """Read the pose and the keypoints. Another tool's keypoints select the person."""
    detections = read_input(keypoint_reader)
    if pose_reader.get("person") == "largest" and "person" not in keypoint_reader:
        video_detections = convert_detections_to_video(detections, header)
        person = import_module(pose_reader["module"]).match_person(
            pose_reader["file"], video_detections
        )
        pose_reader = pose_reader | {"person": person}
    return assemble_estimates(
        read_input(pose_reader), detections, header, PinholeCamera.from_header(header)
    )


with job(snakemake) as provenance:
    params, output = snakemake.params, snakemake.output
    header = read_header(snakemake.input.frames)
    if params.focal_length is not None:
        header = replace(header, video=replace(header.video, focal_length=params.focal_length))
    if params.calibrated_size not in (None, header.video.size):
        sizes = f"{params.calibrated_size} px, but the video has {header.video.size}"
        warn(snakemake, f"the camera's intrinsics are not used: they are for {sizes}")
    elif params.intrinsics is not None:
        header = replace(header, video=set_intrinsics(header.video, params.intrinsics))
    try:
        pose, keypoints = read_estimates(params.pose, params.keypoints, header)
    except NobodyFoundError:
        if not params.allow_nobody:
            raise
        warn(snakemake, "nobody was found, so this sequence keeps its first flow")
        pose, keypoints = make_empty_estimates(len(header.index))
    write_pose(output.pose, RefinedPose(pose), provenance, header)
    write_keypoints(output.keypoints, keypoints, provenance)
