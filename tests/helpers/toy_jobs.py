"""The jobs of the toy project that depend on something, by their rules.

The counts are for the target results/table.csv. They leave out the rule `write_settings`.
"""


def without_settings(jobs: dict[str, int]) -> dict[str, int]:
    """The jobs of a run that compute something."""
    return {rule: count for rule, count in jobs.items() if rule != "write_settings"}


TABLES = {"make_tables": 1, "copy_table": 1}
LAST_CYCLE = {"finetune_again": 2, "estimate_finetuned_flow_again": 2}
