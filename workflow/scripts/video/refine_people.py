"""Assemble and refine the pose of each person."""

from dataclasses import replace
from functools import partial

from flowpose.estimates.assembly.sources import read_in_boxes, read_sources
from flowpose.io.readers.people import read_tracks
from flowpose.io.storage.model_file import read_model_warnings
from flowpose.io.storage.pose_file import write_video_poses
from flowpose.settings import ESTIMATE_KINDS, PoseSettings
from flowpose.stages.refine_people import refine_people
from jobs import get_source, get_video_settings, job, progress, read_settings

with job(snakemake) as provenance:
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    sources = {kind: get_source(inputs, kind, values["formats"]) for kind in ESTIMATE_KINDS}
    models = {item["file"] for item in sources.values() if item and item["format"] == "model"}
    boxed = {kind: sources.pop(kind) for kind in values["in_boxes"]}
    poses = refine_people(
        inputs.video,
        read_tracks(inputs.people),
        read_sources(sources.get("pose"), sources.get("keypoints")),
        get_video_settings(values),
        PoseSettings(**read_settings(inputs.refinement)),
        max_people=read_settings(inputs.count_of_people)["people"],
        in_boxes=partial(read_in_boxes, boxed) if boxed else None,
        heights=values["heights"],
        error_mm=values["error_mm"],
        progress=progress(snakemake, "step"),
    )
    warnings = [text for file in sorted(models) for text in read_model_warnings(file)]
    poses = replace(poses, warnings=(*warnings, *poses.warnings))
    write_video_poses(snakemake.output[0], poses, provenance)
