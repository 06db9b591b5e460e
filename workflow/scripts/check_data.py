"""Score the first estimates of all sequences. Compare METRO's with its published result."""

from jobs import get_source, job, progress
from flowpose.metrics.check_table import write_check
from flowpose.settings import VideoSettings
from flowpose.stages.check_data import SequenceFiles, check_data

with job(snakemake):
    options = snakemake.params.options
    sequences = {
        name: SequenceFiles(
            snakemake.input.videos[n],
            *(get_source(snakemake, f"{kind}{n}") for kind in ("pose", "keypoints", "truth")),
            VideoSettings(**settings),
            calibrated_size,
        )
        for n, (name, settings, calibrated_size) in enumerate(options["sequences"])
    }
    scores, errors = check_data(sequences, snakemake.threads, progress(snakemake, "sequence"))
    write_check(snakemake.output, scores, options["missing"] | errors, options["difference"])
