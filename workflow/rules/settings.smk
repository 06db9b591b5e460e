# Settings and hashes of code are written to small JSON files, which are inputs of the other rules.
# So the dates of files decide which jobs run again. planning/stage_settings.py defines what
# each file contains.
#
# Passing the settings as `params` would not be safe. If the job with the changed setting fails,
# Snakemake deletes its output, forgets the change, and keeps the outdated results of later jobs.


rule write_settings:
    """Write one group of settings, with hashes of code and inputs, to a file if they changed."""
    input:
        trigger=run_if_settings_differ,
    output:
        settings("{key}"),
    log:
        f"{DATASET_LOGS}/write_settings/{{key}}.log",
    priority: 100
    localrule: True
    conda:
        ENVIRONMENT
    # So these instant jobs start all at once, for which Snakemake prints fewer lines.
    threads: 0
    params:
        text=new_settings,
    message:
        announce("Recording the settings {key}")
    shell:
        "printf '%s\\n' {params.text:q} >{output:q} 2>{log:q}"
