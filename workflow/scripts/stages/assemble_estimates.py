"""Snakemake script: prepare one person's 3D poses and 2D keypoints in a video for refinement.

The script reads the output files of a pose estimator, selects the person and the frames, and checks
that the estimates match the video. It also computes the optical flow at the keypoints. It writes
pose_0.h5 and keypoints.h5, from which all refinement methods start.
"""

from running.job import get_sources, get_video_settings, job, progress, read_settings

from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.sources.files import read_files
from flowpose.frames.video.rotation import rotate_video
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import write_initial_estimate

with job(snakemake) as provenance:
    inputs, values = snakemake.input, read_settings(snakemake.input.estimator)
    header, size = read_header(inputs.frames), values["calibrated_size"]
    sources = get_sources(inputs, values["formats"])
    video = rotate_video(inputs.video, values["rotate"])
    # A detected cut may be false, so the person is followed across it.
    found = read_files(sources, header.with_cuts([]), video)
    estimate = assemble_estimates(
        found["keypoints"],
        found.get("pose"),
        get_video_settings(values),
        header=header,
        video=video,
        calibrated_size=tuple(size) if size else None,
        has_height=values["has_height"],
        progress=progress(snakemake, "frame"),
    )
    write_initial_estimate(snakemake.output.pose, snakemake.output.keypoints, estimate, provenance)
