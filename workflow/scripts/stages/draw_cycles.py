"""Snakemake script: draw cycles.png, which shows what the paper's method has done to a video.

The figure of a sequence plots that sequence's errors. The figure of a study plots the means.
"""

from pathlib import Path

from running.job import job, read_settings

from flowpose.settings import FinetuningSettings
from flowpose.viz.cycles_figure import Curve, draw_cycles, read_errors
from flowpose.viz.example import read_example, read_target

with job(snakemake):
    inputs, values = snakemake.input, read_settings(snakemake.input.settings)
    before, after = zip(inputs.example_poses, inputs.example_flows, strict=True)
    settings = FinetuningSettings(**read_settings(inputs.finetuning))
    example = read_example(inputs.frames, inputs.truth, None, {"": before, values["name"]: after})
    draw_cycles(
        example,
        read_target(inputs.frames, *before, inputs.keypoints, example.pair, settings),
        [Curve(**curve) for curve in values["curves"]],
        read_errors(inputs.scores),
        snakemake.output[0],
        sequence=Path(inputs.frames).parent.name,
        target_weight=settings.weights.target,
    )
