"""Rule flow_paper: finetune all of RAFT toward the motion of a pose, as the paper's authors do."""

from jobs import job, progress
from raft_jobs import resumable_finetuning, start_raft
from flowpose.flow.raft.weights import save_raft
from flowpose.io.flow_file import write_flows
from flowpose.io.frames_file import open_frames
from flowpose.io.pose_file import read_pose
from flowpose.paper.adapt import adapt

with (
    job(snakemake) as provenance,
    start_raft(snakemake) as raft,
    resumable_finetuning(snakemake, provenance, raft) as config,
    open_frames(snakemake.input.frames) as frames,
):
    pose, updates = read_pose(snakemake.input.pose), snakemake.params.flow["updates"]
    loss, flows = adapt(raft.model, frames, pose, config, updates=updates)
    write_flows(
        snakemake.output.flow,
        progress(snakemake, "pair", len(frames) - 1)(flows),
        provenance,
        lossless=True,
        device=raft.device,
        loss=loss,
    )
    save_raft(raft.model, snakemake.output.weights)
