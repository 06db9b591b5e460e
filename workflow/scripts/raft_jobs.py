"""What the scripts that run RAFT share: its device, and the checkpoints of a finetuning."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict

from jobs import progress, warn
from flowpose._utils.devices import choose_device
from flowpose.flow.raft.finetuning import CheckpointFile, FinetuneConfig
from flowpose.flow.raft.weights import LoadedRaft, open_raft
from flowpose.io.provenance import Provenance


def start_raft(snakemake) -> AbstractContextManager[LoadedRaft]:
    """Load the job's weights onto its device, which is reserved within a `with`."""
    flow = snakemake.params.flow
    device = choose_device(snakemake.config["device"], snakemake.resources.gpu)
    weights, threads = snakemake.input.weights, snakemake.threads
    return open_raft(weights, flow["model"], device, flow["precision"], threads)


@contextmanager
def resumable_finetuning(
    snakemake, provenance: Provenance, raft: LoadedRaft
) -> Iterator[FinetuneConfig]:
    """Continue the job's finetuning if it was interrupted. Its checkpoint is deleted at the end."""
    output, epochs = snakemake.output.flow, snakemake.params.flow["passes"]
    fingerprint = {**asdict(provenance), "precision": raft.precision, "device": raft.device}
    file = CheckpointFile(output, fingerprint)
    if checkpoint := file.read():
        done = f"after pass {len(checkpoint.losses)} of {epochs}"
        warn(snakemake, f"continues {done}, where it was interrupted")
    yield FinetuneConfig(
        epochs,
        resume_from=checkpoint,
        save=file.write,
        progress=progress(snakemake, "step"),
        output=output,
        memory_mb=snakemake.resources.mem_mb,
    )
    file.path.unlink(missing_ok=True)
