"""Code that Snakemake needs to plan a run. An edit here repeats no job by itself."""
