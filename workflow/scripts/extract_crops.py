"""Rule crops: cut zoomed crops of the person out of the video."""

from jobs import job, progress
from flowpose.adaptation.crops import follow_person
from flowpose.pose.pose_file import read_pose
from flowpose.video.frame_extraction import FrameSettings, extract_frames
from flowpose.video.frames_file import read_header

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
