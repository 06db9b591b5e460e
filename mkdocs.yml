# `make site` builds the documentation in site/. A broken link is an error.
site_name: flowpose
strict: true
theme: {name: readthedocs, navigation_depth: 2}
# The site then also works without a server.
use_directory_urls: false
validation: {anchors: warn, nav: {omitted_files: ignore}}
markdown_extensions: [pymdownx.superfences]
extra_css: [docs/site.css]
# With this hook, paths are those in the repository.
hooks: [tools/site_files.py]

nav:
  - flowpose: README.md
  - Install: docs/install.md
  - Tutorial: docs/tutorial.md
  - Reproduce the paper: docs/reproduce.md
  - Extend the paper: docs/extend.md
  - Train a pose network: docs/train-pose.md
  - How-to:
      - Your own video: docs/own-video.md
      - A whole data set: docs/data-set.md
      - The flow of a video: docs/flow.md
      - Person detectors: docs/detectors.md
      - Your own pose model: docs/own-model.md
      - Your own estimates and labels: docs/own-estimates.md
      - Your own flow network: docs/own-network.md
      - Arrays in Python: docs/example.md
      - Benchmarks: docs/benchmarks.md
      - Clusters and GPUs: docs/cluster.md
      - As a module: docs/module.md
  - Method:
      - The paper: docs/paper.md
      - The guided method: docs/method.md
      - The fusion network: docs/fusion.md
      - The lifting network: docs/lifter.md
      - The rendered scenes: benchmarks/scenes/README.md
  - Reference:
      - The config: config/README.md
      - The files of a run: results/README.md
      - Tables and metrics: docs/results.md
      - Exports: docs/exports.md
      - The rules: workflow/rules/README.md
      - The Python API: API.md
      - Contributing: CONTRIBUTING.md
      - Changelog: CHANGELOG.md
      - Notices: NOTICE.md
