#!/usr/bin/env bash
# Submits a job, and prints only its id. The last lines are for SLURM: replace them for your scheduler.
set -euo pipefail
threads=$1 mem_mb=$2 minutes=$3 gpus=$4 script=$5
logs=.snakemake/cluster_logs
mkdir -p "$logs"

options=(--cpus-per-task="$threads" --mem="$mem_mb" --time="$minutes" --output="$logs/%j.log")
if ((gpus > 0)); then
  options+=(--gpus="$gpus" --partition=gpu)
fi
sbatch --parsable "${options[@]}" "$script"
