"""Resample the true joints of any dataset to the frames that are used."""

from dataclasses import replace

from flowpose.evaluation.assemble_truth import assemble_truth
from flowpose.formats import read_source
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.truth_file import write_truth
from jobs import get_sources, job, read_settings

with job(snakemake) as provenance, open_frames(snakemake.input.frames) as frames:
    values = read_settings(snakemake.input.settings)
    labels = read_source("truth", get_sources(snakemake.input, values["formats"])["truth"])
    header = read_header(snakemake.input.frames)
    # 3D labels without 2D ones are projected, to compare them with the frames.
    if intrinsics := values["intrinsics"]:
        header = replace(header, video=replace(header.video, intrinsics=tuple(intrinsics)))
    truth = assemble_truth(labels, header, frames)
    write_truth(snakemake.output[0], truth, provenance)
