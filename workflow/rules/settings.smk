# Settings and digests of code become small files, which are inputs of the other rules. So the dates
# of files alone decide what runs again. planning/stage_settings.py lists what each file contains.
#
# As `params` of a stage, a change would be forgotten if that stage fails: Snakemake deletes its
# output, and keeps the old results after it.


rule write_settings:
    """Write the settings of a part or a stage, if they differ from those in its file."""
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
    params:
        text=new_settings,
    shell:
        "printf '%s\\n' {params.text:q} >{output:q} 2>{log:q}"
