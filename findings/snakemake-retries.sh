#!/usr/bin/env bash
# Snakemake 9.27.2 also applies a rule's `retries` inside a cluster's job, where no memory is added.
#
# The rule below asks for more memory in each attempt, and succeeds in the second. With --retries,
# it is submitted again with 200 MB. With the rule's own directive, the second attempt runs within
# the first job, although it sees 200 MB in its resources. We saw the same on SLURM.
#
# Output seen (Python 3.11):
#   option: submitted with 100 200, finished with 200
#   directive: submitted with 100, finished with 200
#
# Needs python3 (3.11 to 3.13) with venv, on Linux. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check \
  snakemake==9.27.2 snakemake-executor-plugin-cluster-generic==1.0.9

echo 'echo "$1" >>submitted; bash "$2" >>log 2>&1; echo $$' >submit.sh
try() {
  rm -f submitted finished
  cat >Snakefile <<RULE
rule a:
    output: "finished"
    $2
    resources: mem_mb=lambda w, attempt: 100 * attempt
    shell: "test {resources.mem_mb} -gt 100 && echo {resources.mem_mb} >{output}"
RULE
  venv/bin/snakemake --jobs 1 --retries "$3" --executor cluster-generic \
    --cluster-generic-submit-cmd 'bash submit.sh {resources.mem_mb}' >>log 2>&1
  echo "$1: submitted with $(xargs <submitted), finished with $(cat finished)"
}
{ try option "" 1; try directive "retries: 1" 0; } | tee seen
diff seen - <<'EXPECTED'
option: submitted with 100 200, finished with 200
directive: submitted with 100, finished with 200
EXPECTED
