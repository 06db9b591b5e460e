"""Snakemake script: import a video's precomputed optical flow from a folder of flow files.

The workflow then starts from this flow instead of estimating one.
"""

from running.job import job, progress, read_settings

from flowpose.flow.import_flow import import_flow
from flowpose.io.storage.flow_file import write_flows
from flowpose.io.storage.frames_file import open_frames, read_header

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    header = read_header(snakemake.input.frames)
    flows = import_flow(snakemake.input.folder, header, frames)
    step_px = read_settings(snakemake.input.step)["step_px"]
    write_flows(
        snakemake.output[0], progress(snakemake, "pair")(flows), provenance, step_px=step_px
    )
