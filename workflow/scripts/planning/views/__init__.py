"""What Snakemake needs to plan sequences with several views. It extends the package `planning`."""
