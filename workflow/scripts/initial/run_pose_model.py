"""Run a user's pose model on the video."""

from flowpose._utils.messages import collect_warnings
from flowpose.formats import read_source
from flowpose.io.storage.model_file import write_model_outputs
from flowpose.people.matching import select_track
from flowpose.people.sources.model import run_pose_model
from flowpose.settings import FrameSettings
from jobs import get_device, get_source, job, print_to_log, progress, read_settings

bar = progress(snakemake, "frame")
with job(snakemake) as provenance, print_to_log(snakemake), collect_warnings() as warnings:
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    track = None
    if source := get_source(inputs, "keypoints", values["formats"]):
        track = select_track(read_source("keypoints", source), values["person"])
    outputs = run_pose_model(
        inputs.video,
        values["model"],
        values["skeletons"],
        weights=inputs.weights or None,
        track=track,
        frames=values["frames"] and FrameSettings(**values["frames"]),
        fps=values["fps"],
        device=get_device(snakemake),
        progress=bar,
    )
    write_model_outputs(snakemake.output[0], outputs, provenance, warnings)
