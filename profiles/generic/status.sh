#!/usr/bin/env bash
# Prints running, success or failed for the id of a job. This is for SLURM: replace it for your scheduler.
# Without it, Snakemake would wait forever for a job that the cluster has killed.
# A job stays PREEMPTED only if SLURM will not start it again.
case $(squeue --noheader --states=all --format=%T --jobs="$1" 2>&1) in
  COMPLETED) echo success ;;
  FAILED | CANCELLED | TIMEOUT | OUT_OF_MEMORY | NODE_FAIL | BOOT_FAIL | DEADLINE | PREEMPTED | *"Invalid job id"*) echo failed ;;
  *) echo running ;;
esac
