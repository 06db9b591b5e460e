#!/usr/bin/env bash
# Snakemake 9.27.2 takes an old result for current if its temporary input was made again for another
# target.
#
# b and c are both made from the temporary file a. The source of a changes, and a run makes only b,
# which makes a again and deletes it. If both are then requested, Snakemake compares the source with
# only one reader of the missing a. If that is the new b, the old c stays.
#
# Output seen (Python 3.11):
#   source 2, b 2, c 1
#
# Needs python3 (3.11 or newer) with venv. Exits with 0 as long as this is so.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv venv
venv/bin/python -m pip install --quiet --disable-pip-version-check snakemake==9.27.2
cat >Snakefile <<'SNAKEFILE'
rule all:
    input: "b", "c"

rule a:
    input: "source"
    output: temp("a")
    shell: "cp {input} {output}"

rule copy:
    input: "a"
    output: "{name,[bc]}"
    shell: "cp {input} {output}"
SNAKEFILE

run() {
  venv/bin/snakemake "$@" --cores 1 --quiet all 2>/dev/null
}
echo 1 >source
run all
sleep 2
echo 2 >source
run b
run all
echo "source $(cat source), b $(cat b), c $(cat c)" | tee seen
diff seen - <<<"source 2, b 2, c 1"
