"""Score the first estimates of all sequences. Compare METRO's with its published result."""

from jobs import get_source, job, progress
from flowpose.metrics.check_table import write_check
from flowpose.settings import VideoSettings
from flowpose.stages.check_data import SequenceFiles, check_data

with job(snakemake):
    inputs, params = snakemake.input, snakemake.params
    kinds = "pose", "keypoints", "truth"
    sequences = {
        name: SequenceFiles(
            inputs[f"video{n}"],
            *(get_source(inputs, f"{kind}{n}", params.formats) for kind in kinds),
            VideoSettings(**settings),
            calibrated_size,
        )
        for n, (name, settings, calibrated_size) in enumerate(params.recordings)
    }
    scores, errors = check_data(sequences, snakemake.threads, progress(snakemake, "sequence"))
    write_check(snakemake.output, scores, params.missing | errors, params.difference)
