# `make site` builds the documentation in site/. A broken link is an error.
site_name: flowpose
strict: true
theme: {name: readthedocs, navigation_depth: 2}
# The pages then also open from disk. Only the search needs a server: `make site` says how.
use_directory_urls: false
validation: {anchors: warn, nav: {omitted_files: ignore}}
markdown_extensions:
  - pymdownx.superfences: {custom_fences: [{name: math, class: math}]}
extra_css: [docs/site.css]
# With this hook, paths are those in the repository.
hooks: [tools/site_files.py]

nav:
  - flowpose: README.md
  - Tutorials:
      - The paper's method on your videos: docs/tutorials/study.md
      - Sweeps, seeds and your own method: docs/tutorials/experiments.md
      - The demo: docs/tutorials/demo.md
      - Extend the paper: docs/tutorials/extend.md
      - Train a pose network: docs/tutorials/train-pose.md
      - flowpose in Python: docs/tutorials/example.md
  - How-to guides:
      - Install: docs/how-to/install.md
      - Reproduce the paper: docs/how-to/reproduce.md
      - Your own video: docs/how-to/own-video.md
      - A whole data set: docs/how-to/data-set.md
      - The flow of a video: docs/how-to/flow.md
      - Person detectors: docs/how-to/detectors.md
      - Your own pose model: docs/how-to/own-model.md
      - Your own estimates and labels: docs/how-to/own-estimates.md
      - Your own flow network: docs/how-to/own-network.md
      - Clusters and GPUs: docs/how-to/cluster.md
      - As a module: docs/how-to/module.md
  - Explanations:
      - The paper's method: docs/explanations/paper.md
      - Pose and images: docs/explanations/images.md
      - The guided method: docs/explanations/method.md
      - The tracker: docs/explanations/tracker.md
      - The fusion network: docs/explanations/fusion.md
      - The lifting network: docs/explanations/lifter.md
      - Benchmarks: docs/explanations/benchmarks.md
      - The rendered scenes: benchmarks/scenes/README.md
  - Reference:
      - Glossary: docs/reference/glossary.md
      - The config: config/README.md
      - The keys of a config: docs/reference/config.md
      - Input files: docs/reference/inputs.md
      - Models of your own: docs/reference/models.md
      - Terms and targets of your own: docs/reference/terms.md
      - The files of a run: results/README.md
      - Tables and metrics: docs/reference/results.md
      - The command: docs/reference/command.md
      - Limits: docs/reference/limits.md
      - Doubts and refusals: docs/reference/doubts.md
      - Exports: docs/reference/exports.md
      - The rules: workflow/rules/README.md
      - The Python API: docs/reference/api.md
      - The authors' code: docs/reference/authors-code.md
      - Contributing: CONTRIBUTING.md
      - Speed: docs/explanations/speed.md
      - Changelog: CHANGELOG.md
      - Notices: NOTICE.md
