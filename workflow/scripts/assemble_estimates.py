"""Rule estimates: the estimated pose and keypoints from any format, and the sparse flow."""

import logging
from dataclasses import replace
from importlib import import_module

from jobs import job, progress, read_input
from flowpose.errors import NobodyFoundError
from flowpose.geometry.camera import PinholeCamera, set_intrinsics
from flowpose.geometry.frames import FramesHeader
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import write_keypoints, write_pose
from flowpose.io.video.frame_selection import select_frames
from flowpose.pose.assembly import (
    assemble_estimates,
    convert_detections_to_video,
    make_empty_estimates,
)
from flowpose.types.flow import SparseFlow
from flowpose.types.pose import Keypoints, RefinedPose
from frame_choice import choose_frames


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


def find_header(params) -> FramesHeader:
    """Find the frames of the sequence. For the people that flowpose has found, none is decoded."""
    if params.choice is None:
        return read_header(snakemake.input.frames)
    if snakemake.input.get("video"):
        # The people of another run may be of another video, or of another `fps`.
        from flowpose.io.video.decoding import probe_video

        whole = probe_video(params.video, fps=params.fps)
    else:
        whole = read_header(params.keypoints["file"])
    return select_frames(params.video, whole, *choose_frames(params.choice))


def find_sparse_flow(params, keypoints: Keypoints, header: FramesHeader) -> SparseFlow:
    """Take the flow at the keypoints from a people.h5 that has it, or measure it in the video."""
    points, reader = keypoints.detected_joints(), params.keypoints
    if params.choice is not None:
        person = import_module(reader["module"]).read_person(reader["file"], reader["person"])
        if flow := person.select_flow(points, header):
            return flow
    # This import takes longer than all the rest for the people that flowpose has found.
    from flowpose.pose.sparse_flow import track_sparse_flow

    bar = progress(snakemake, "frame")
    return track_sparse_flow(params.video, points, header, fps=params.fps, progress=bar)


with job(snakemake) as provenance:
    params, output = snakemake.params, snakemake.output
    header = find_header(params)
    if params.focal_length is not None:
        header = replace(header, video=replace(header.video, focal_length=params.focal_length))
    if params.calibrated_size not in (None, header.video.size):
        sizes = f"{params.calibrated_size} px, but the video has {header.video.size}"
        logging.warning(f"the camera's intrinsics are not used: they are for {sizes}")
    elif params.intrinsics is not None:
        header = replace(header, video=set_intrinsics(header.video, params.intrinsics))
    try:
        pose, keypoints = read_estimates(params.pose, params.keypoints, header)
        sparse_flow = None if params.paper else find_sparse_flow(params, keypoints, header)
    except NobodyFoundError:
        if not params.allow_nobody:
            raise
        logging.warning("nobody was found, so this sequence keeps its first flow")
        pose, keypoints = make_empty_estimates(len(header.index))
        sparse_flow = None
    write_pose(output.pose, RefinedPose(pose), provenance, header, compact=params.compact)
    write_keypoints(output.keypoints, keypoints, provenance, sparse_flow, compact=params.compact)
