"""Snakemake script: resample a video's ground-truth joints to the processed frames, as HDF5."""

from dataclasses import replace

from running.job import get_sources, job, read_settings

from flowpose.doubts import override_verdicts
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.truth_file import write_truth
from flowpose.labels.assemble_truth import assemble_scored_truth, read_labels

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    values = read_settings(snakemake.input.settings)
    header = read_header(snakemake.input.frames)
    labels = read_labels(get_sources(snakemake.input, values["formats"])["truth"], header)
    # Without 2D labels, the check projects the 3D ones into the frames, and needs the intrinsics.
    if intrinsics := values["intrinsics"]:
        header = replace(header, video=replace(header.video, intrinsics=tuple(intrinsics)))
    with override_verdicts(values["trust_inputs"]):
        truth = assemble_scored_truth(labels, header, frames)
    write_truth(snakemake.output[0], truth, provenance)
