"""Rule estimates: the estimated pose and keypoints, from any format."""

from dataclasses import replace
from importlib import import_module

from jobs import job, read_part, warn
from flowpose.pose.assembly import assemble_estimates, detections_in_video
from flowpose.pose.camera import Camera, set_intrinsics
from flowpose.pose.pose_file import Refined, write_keypoints, write_pose
from flowpose.video.frames_file import read_header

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
    detections = read_part(params.keypoints)
    found = dict(params.pose)
    if found.get("person") == "largest" and "person" not in params.keypoints:
        in_video = detections_in_video(detections, header)
        found["person"] = import_module(found["module"]).person_of(found["file"], in_video)
    pose, keypoints = assemble_estimates(read_part(found), detections, header, Camera.of(header))
    write_pose(output.pose, Refined(pose), provenance, header)
    write_keypoints(output.keypoints, keypoints, provenance)
