# Extraction of poses and flow for a whole data set of videos, like the command `flowpose`, but
# divided into parallel jobs called shards (docs/how-to/data-set.md). The results are not declared as
# outputs, because Snakemake would delete them before each attempt.
from flowpose.settings.parts import WORKER_MB
from planning.shards import Shards

shards = Shards(CONFIG, USES_CONDA)
# Each run of Snakemake has its own output files. So a shard runs whenever it has unfinished videos,
# regardless of the dates of files.
RUNS = f"{CONFIG.results}/logs/extract"
SHARD = f"{RUNS}/{{run}}/{{shard}}"


rule extract_shard:
    """Process the unfinished videos among every n-th one, and write their errors to a file."""
    input:
        DETECTOR,
        LANDMARKS,
    output:
        f"{SHARD}.json",
    log:
        f"{SHARD}.log",
    conda:
        lambda w: f"../../envs/{shards.environment}.yaml"
    threads: 4
    resources:
        gpu=lambda w: shards.gpus,
        mem_mb=lambda w, threads, attempt: attempt
        * (threads * WORKER_MB + shards.keys.has_other_network * USER_MODEL_MB),
        # The retries must stay in the profile. Snakemake 9.27.2 applies a rule's own `retries` inside
        # the cluster's job, where no memory is added.
        can_get_more_memory=lambda w, attempt: int(workflow.remote_exec and attempt == 1),
        runtime=per_attempt(240),
    message:
        announce("Processing the videos of shard {shard}")
    script:
        "../scripts/stages/extract_shard.py"


rule extract:
    """Write videos.csv after all shards; then fail if any video failed."""
    input:
        lambda w: expand(f"{SHARD}.json", run=shards.run, shard=shards.unfinished),
    output:
        touch(f"{RUNS}/{shards.run}/gathered"),
    log:
        f"{RUNS}/{shards.run}/extract.log",
    localrule: True
    conda:
        ENVIRONMENT
    message:
        announce("Writing videos.csv")
    script:
        "../scripts/stages/extract.py"
