"""Rule crops: cut zoomed crops of the person out of the video."""

from jobs import job, progress
from flowpose.flow.crops import follow_person
from flowpose.io.frames_file import read_header
from flowpose.io.pose_file import read_pose
from flowpose.io.video.frame_extraction import extract_frames
from flowpose.io.video.frame_selection import FrameSettings

with job(snakemake) as provenance:
    header = read_header(snakemake.input.pose)
    view = follow_person(read_pose(snakemake.input.pose), header)
    first, second = header.index[:2].tolist()
    extract_frames(
        snakemake.output[0],
        snakemake.params.video,
        provenance,
        FrameSettings(first=first, step=second - first, count=len(header.index)),
        crop=lambda *_: view,
        fps=snakemake.params.fps,
        progress=progress(snakemake, "frame"),
    )
