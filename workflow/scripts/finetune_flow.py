"""Rule flow_finetuned: finetune RAFT toward the motion of a pose."""

from dataclasses import asdict
from importlib import import_module

from jobs import job, progress, warn
from flowpose.adaptation.finetuning import Course, PassesFile
from flowpose.flow.field_file import open_flows, pairs_of, write_flows
from flowpose.pose.pose_file import read_pose
from flowpose.raft.checkpoint import running_raft, save_raft
from flowpose.video.frames_file import open_frames

with job(snakemake) as provenance:
    inputs, params, flow = snakemake.input, snakemake.params, dict(snakemake.params.flow)
    where = {"device": snakemake.config["device"], "threads": snakemake.threads}
    with (
        running_raft(inputs.weights, flow["model"], precision=flow["precision"], **where) as raft,
        open_frames(inputs.frames) as frames,
        open_flows(inputs.flow) as flows,
    ):
        if flows.precision != raft.precision:
            warn(
                snakemake,
                f"finetunes in {raft.precision} precision, but {inputs.flow} was computed in "
                f"{flows.precision}, on another device (set flow.precision to use one for all)",
            )
        belongs_to = {**asdict(provenance), "precision": raft.precision, "device": raft.device}
        passes_file = PassesFile(snakemake.output.flow, belongs_to)
        if start := passes_file.read():
            done = f"after pass {len(start.losses)} of {flow['passes']}"
            warn(snakemake, f"continues {done}, where it was interrupted")
        pairs = pairs_of(snakemake.wildcards.get("window"), len(flows))
        bar = progress(snakemake, "step", len(pairs))
        loss, adapted = import_module(params.module).adapt(
            raft.model,
            frames,
            flows,
            read_pose(inputs.pose),
            Course(flow["passes"], start, passes_file.write, bar, snakemake.output.flow),
            pairs=pairs,
            precision=raft.precision,
            updates=flow["updates"],
        )
        write_flows(
            snakemake.output.flow,
            progress(snakemake, "pair", len(pairs))(adapted),
            provenance,
            lossless=params.lossless,
            precision=raft.precision,
            device=raft.device,
            loss=loss,
        )
        save_raft(raft.model, snakemake.output.weights)
        passes_file.path.unlink(missing_ok=True)
