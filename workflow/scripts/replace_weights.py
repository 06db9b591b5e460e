"""Put the results of a finished finetuning in the place of the earlier ones."""

from shutil import copyfile

from jobs import job
from flowpose.storage.atomic import atomic_write

with job(snakemake):
    for name in ("weights", "loss"):
        with atomic_write(snakemake.output[name]) as temporary:
            copyfile(snakemake.input[name], temporary)
