"""Make the first estimate of the pose, with its keypoints and the flow at these."""

from jobs import get_source, job, progress
from flowpose.pose.sources import read_sources
from flowpose.settings import VideoSettings
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.storage.frames_file import read_header
from flowpose.storage.pose_file import write_first_estimate

with job(snakemake) as provenance:
    inputs, options = snakemake.input, snakemake.params.options
    estimate = assemble_estimates(
        read_sources(get_source(snakemake, "pose"), get_source(snakemake, "keypoints")),
        VideoSettings(**snakemake.params.settings),
        video=inputs.get("video"),
        header=read_header(inputs.frames) if inputs.get("frames") else None,
        fixed_crop=options["fixed_crop"],
        as_paper=options["as_paper"],
        calibrated_size=options["calibrated_size"],
        progress=progress(snakemake, "frame"),
    )
    write_first_estimate(snakemake.output.pose, snakemake.output.keypoints, estimate, provenance)
