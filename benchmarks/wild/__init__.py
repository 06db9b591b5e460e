"""flowpose on real video with hand-made labels: `make results-wild` (docs/benchmarks.md)."""
