"""Run a user's pose model in the boxes of each person."""

from functools import partial

from flowpose._utils.messages import collect_warnings
from flowpose.estimates.assembly.sources import choose_people
from flowpose.io.storage.model_file import write_model_outputs
from flowpose.io.storage.people_file import read_people
from flowpose.settings import FrameSettings
from flowpose.stages.run_pose_model import run_on_people, run_pose_model
from jobs import get_device, job, print_to_log, progress, read_settings

inputs, bar = snakemake.input, progress(snakemake, "frame")

with job(snakemake) as provenance, print_to_log(snakemake), collect_warnings() as warnings:
    values, people = read_settings(inputs.settings), read_people(inputs.people)
    max_people = read_settings(inputs.count_of_people)["people"]
    run = partial(
        run_pose_model,
        inputs.video,
        values["model"],
        values["skeletons"],
        weights=inputs.weights or None,
        frames=values["frames"] and FrameSettings(**values["frames"]),
        fps=values["fps"],
        allow_nobody=True,
        device=get_device(snakemake),
        progress=bar,
    )
    numbers = choose_people(people.count, people.spectators, values["person"], max_people)
    outputs = run_on_people(run, people, numbers)
    write_model_outputs(snakemake.output[0], outputs, provenance, warnings)
