"""Make the initial estimate of the pose, with its keypoints and the flow at these."""

from flowpose.formats import read_source
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import write_initial_estimate
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import read_sources
from jobs import get_source, get_video_settings, job, progress, read_settings

with job(snakemake) as provenance:
    inputs, values = snakemake.input, read_settings(snakemake.input.estimator)
    sources = [get_source(inputs, kind, values["formats"]) for kind in ("pose", "keypoints")]
    boxes = get_source(inputs, "boxes", values["formats"])
    size = values["calibrated_size"]
    estimate = assemble_estimates(
        read_sources(*sources),
        get_video_settings(values | read_settings(inputs.ancient_height)),
        video=inputs.video,
        header=read_header(inputs.frames),
        calibrated_size=tuple(size) if size else None,
        boxes=read_source("keypoints", boxes) if boxes else None,
        progress=progress(snakemake, "frame"),
    )
    write_initial_estimate(snakemake.output.pose, snakemake.output.keypoints, estimate, provenance)
