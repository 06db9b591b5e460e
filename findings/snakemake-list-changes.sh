#!/usr/bin/env bash
# `snakemake --list-changes params` of Snakemake 9.27.2 also lists outputs whose parameters are the same.
#
# The manual promises the files whose parameters have changed since they were made. Right after a
# run, it lists one output of every job, although a dry run finds nothing to do.
#
# Output seen (Python 3.11):
#   listed: a
#   Nothing to be done
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check snakemake==9.27.2
cat >Snakefile <<'SNAKEFILE'
rule a:
    output: "a"
    params: number=1
    shell: "echo {params.number} > {output}"
SNAKEFILE

venv/bin/snakemake --cores 1 --quiet all 2>/dev/null
{
  echo "listed: $(venv/bin/snakemake --list-changes params 2>/dev/null | grep -x a)"
  venv/bin/snakemake --dry-run 2>&1 | grep -o "Nothing to be done"
} | tee seen
diff seen - <<'EXPECTED'
listed: a
Nothing to be done
EXPECTED
