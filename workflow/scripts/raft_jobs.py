"""What the scripts that run RAFT share: its device, and the checkpoints of a finetuning."""

import logging
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import asdict

from jobs import progress
from flowpose._utils.devices import choose_device
from flowpose.flow.raft.finetuning import CheckpointFile, FinetuneConfig
from flowpose.flow.raft.weights import LoadedRaft, open_raft
from flowpose.io.provenance import Provenance


def start_raft(snakemake) -> AbstractContextManager[LoadedRaft]:
    """Load the job's weights onto its device.

    Args:
        snakemake: The job's `snakemake` object.

    Returns:
        A context manager that gives the network, and reserves the device meanwhile.
    """
    flow = snakemake.params.flow
    device = choose_device(snakemake.config["device"], snakemake.resources.gpu)
    weights, threads = snakemake.input.weights, snakemake.threads
    return open_raft(weights, flow["model"], device, flow["precision"], threads)


@contextmanager
def resumable_finetuning(
    snakemake, provenance: Provenance, raft: LoadedRaft
) -> Iterator[FinetuneConfig]:
    """Resume the job's finetuning if it was interrupted. Its checkpoint is deleted at the end.

    Args:
        snakemake: The job's `snakemake` object.
        provenance: A checkpoint is only used if it has the same one.
        raft: The network. The checkpoint must also have its device and precision.

    Yields:
        The settings of the finetuning, which save a checkpoint after each epoch.
    """
    output = snakemake.output.flow
    epochs = snakemake.params.flow["passes"]
    fingerprint = {**asdict(provenance), "precision": raft.precision, "device": raft.device}
    checkpoint_file = CheckpointFile(output, fingerprint)
    if checkpoint := checkpoint_file.read():
        done = f"after epoch {len(checkpoint.losses)} of {epochs}"
        logging.warning(f"continues {done}, where it was interrupted")
    yield FinetuneConfig(
        epochs,
        resume_from=checkpoint,
        save=checkpoint_file.write,
        progress=progress(snakemake, "step"),
        output=output,
        memory_mb=snakemake.resources.mem_mb,
    )
    checkpoint_file.path.unlink(missing_ok=True)
