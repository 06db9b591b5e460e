#!/usr/bin/env bash
# After a job has failed, Snakemake 9.27.2 can take the old results of later jobs for current.
#
# c is made from b, and b from a small source. The source changes, and the job of b fails. Snakemake
# deletes b, but records the new checksum of the source as if the job had succeeded. In the next run,
# it ignores the newer source, does not need the missing b, and keeps c.
# With --max-checksum-file-size 0, it makes both again.
#
# Output seen (Python 3.11):
#   by default: source 2, c 1
#   without checksums: source 2, c 2
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check snakemake==9.27.2
cat >Snakefile <<'SNAKEFILE'
rule c:
    input: "b"
    output: "c"
    shell: "cp {input} {output}"

rule b:
    input: "source"
    output: "b"
    shell: "test ! -e fail; cp {input} {output}"
SNAKEFILE

run() {
  venv/bin/snakemake "$@" --cores 1 --quiet all 2>/dev/null
}
echo 1 >source
run
sleep 2
echo 2 >source
touch fail
run || rm fail
{
  run
  echo "by default: source $(cat source), c $(cat c)"
  run --max-checksum-file-size 0
  echo "without checksums: source $(cat source), c $(cat c)"
} | tee seen
diff seen - <<'EXPECTED'
by default: source 2, c 1
without checksums: source 2, c 2
EXPECTED
