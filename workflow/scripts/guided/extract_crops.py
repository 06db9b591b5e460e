"""Cut zoomed crops of the person out of the video."""

from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.video.frame_extraction import write_frames
from flowpose.stages.extract_crops import extract_crops
from jobs import job, progress, read_settings, timed

with job(snakemake) as provenance, timed():
    inputs, area = snakemake.input, snakemake.wildcards.area
    crops = extract_crops(
        inputs.video,
        read_pose(inputs.estimate),
        read_header(inputs.estimate),
        area_px=None if area == "default" else int(area),
        fps=read_settings(inputs.estimator)["fps"],
        progress=progress(snakemake, "frame"),
    )
    write_frames(snakemake.output[0], crops, provenance)
    write_text(snakemake.log.size_px, "{} {}\n".format(*crops.header.crop.size))
