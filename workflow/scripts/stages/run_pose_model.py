"""Run a user's own pose model on a video, and save the 3D poses or 2D keypoints it outputs."""

from running.job import get_device, get_sources, job, print_to_log, progress, read_settings

from flowpose.estimates.sources.files import read_files
from flowpose.estimates.sources.model import run_pose_model
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.rotation import rotate_video
from flowpose.io.storage.people_file import write_people
from flowpose.settings import FrameSettings

bar = progress(snakemake, "frame")
with job(snakemake) as provenance, print_to_log(snakemake):
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    sources = get_sources(inputs, values["formats"])
    video = rotate_video(inputs.video, values["rotate"])
    outputs = run_pose_model(
        video,
        values["model"],
        values["skeletons"],
        weights=inputs.weights or None,
        tracks=read_files(sources, probe_video(video, fps=values["fps"])).get("keypoints"),
        chosen=[values["person"]],
        frames=values["frames"] and FrameSettings(**values["frames"]),
        fps=values["fps"],
        device=get_device(snakemake) if snakemake.params.can_use_gpu else "cpu",
        progress=bar,
    )
    write_people(snakemake.output[0], outputs, provenance)
