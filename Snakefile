from snakemake.utils import min_version

min_version("9.21.1")


include: "workflow/rules/config.smk"
include: "workflow/rules/common.smk"
include: "workflow/rules/settings.smk"
include: "workflow/rules/fetch.smk"
include: "workflow/rules/methods.smk"
include: "workflow/rules/inputs.smk"
include: "workflow/rules/check.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/figures.smk"
include: "workflow/rules/exports.smk"
include: "workflow/rules/video.smk"
include: "workflow/rules/messages.smk"


rule all:
    """What the config's `exports` list."""
    default_target: True
    input:
        list_targets(),
        missing_files,


rule table:
    """The table, wherever the config's `results` are."""
    input:
        f"{CONFIG.results}/table.csv",
