# How the Snakemake workflow catalog shows this workflow: docs/how-to/module.md.
usage:
  mandatory-flags:
    desc: >
      No flags are needed. Snakemake itself must run where envs/requirements.txt of the workflow is installed.
    flags: ""
  software-stack-deployment:
    conda: true
    apptainer: false
    apptainer+conda: false
  report: true
