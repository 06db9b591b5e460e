"""Make the first estimate of the pose, with its keypoints and the flow at these."""

from jobs import get_source, get_video_settings, job, progress
from flowpose.pose.sources import read_sources
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import write_first_estimate

with job(snakemake) as provenance:
    inputs, params = snakemake.input, snakemake.params
    sources = [get_source(inputs, kind, params.estimates) for kind in ("pose", "keypoints")]
    estimate = assemble_estimates(
        read_sources(*sources),
        get_video_settings(params),
        video=inputs.get("video"),
        header=read_header(inputs.frames) if inputs.get("frames") else None,
        fixed_crop=params.fixed_crop,
        as_paper=params.mode == "paper",
        calibrated_size=params.calibrated_size,
        progress=progress(snakemake, "frame"),
    )
    write_first_estimate(snakemake.output.pose, snakemake.output.keypoints, estimate, provenance)
