"""Rule frames: decode, crop and scale the frames that are used."""

from contextlib import nullcontext, suppress
from functools import partial
from importlib import import_module
from pathlib import Path

from jobs import job, progress, read_input
from flowpose.errors import NobodyFoundError
from flowpose.io.atomic import write_text
from flowpose.io.frames_file import read_header
from flowpose.io.video.frame_extraction import FrameSettings, extract_frames

with job(snakemake) as provenance:
    params = snakemake.params
    crop = params.crop
    frame_range = None
    if params.readers:
        # Without a person, all frames are used.
        with suppress(NobodyFoundError) if params.allow_nobody else nullcontext():
            detections = read_input(params.readers["keypoints"])
            frame_range = detections.frame_range if params.only_with_person else None
        if crop == "person":
            if "pose" in params.readers and len(detections.crowded_frames):
                detections = read_input(params.readers["pose"] | {"function": "read_detections"})
            # By name, so that frames with a given crop do not depend on this code.
            person_crop = import_module("flowpose.pose.person_crop")
            crop = partial(
                person_crop.choose_person_crop,
                detections,
                max_side=params.frames["max_side"] if params.follow else None,
            )
    extract_frames(
        snakemake.output[0],
        params.video,
        provenance,
        FrameSettings(**params.frames, frame_range=frame_range),
        crop=crop,
        fps=params.fps,
        jpeg=params.jpeg,
        images=next(iter(snakemake.input.images), None),
        progress=progress(snakemake, "frame"),
    )
    # The memory that flow jobs reserve depends on this size.
    width, height = read_header(snakemake.output[0]).view.size
    write_text(Path(snakemake.log[0]).with_suffix(".size"), f"{width} {height}\n")
