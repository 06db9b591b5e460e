#!/usr/bin/env bash
# Snakemake 9.27.2 deletes an output that is marked `update` if its job fails on a cluster.
#
# On one machine, it puts the earlier file back. With a remote executor, the Snakemake within the job
# does the same, and removes its backup. The main Snakemake then finds no backup, and deletes the file.
# So `update` does not keep finetuned weights safe on a cluster.
#
# Output seen (Python 3.11, snakemake-executor-plugin-cluster-generic 1.0.9):
#   on one machine: earlier
#   on a cluster: deleted
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check \
  snakemake==9.27.2 snakemake-executor-plugin-cluster-generic==1.0.9
mkdir project
cd project
cat > Snakefile <<'END'
rule train:
    output:
        update("weights"),
    shell:
        "exit 1"
END
# Stands in for sbatch: it starts the job in the background, and prints its number.
printf '#!/bin/sh\nsh "$1" > job.log 2>&1 &\necho $!\n' > submit
chmod +x submit

fail_with() {
  echo earlier > weights
  ../venv/bin/snakemake --force "$@" > run.log 2>&1 || true
  grep -q "Error in rule train" run.log && { cat weights 2> /dev/null || echo deleted; }
}
here=$(fail_with --cores 1)
cluster=$(fail_with --jobs 1 --executor cluster-generic --cluster-generic-submit-cmd ./submit)
echo "on one machine: $here"
echo "on a cluster: $cluster"
[ "$here" = earlier ] && [ "$cluster" = deleted ]
