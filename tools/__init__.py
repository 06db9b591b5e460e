"""Programs that write the generated parts of the docs, a body, and the inputs of a demo.

Run a program from the root of the repository, as in `python -m tools.generate`.

* `generate` writes everything that follows from the code (`make docs`). It uses `api_reference` for
  docs/reference/api.md, and `rule_graphs` for the graphs of the rules.
* `result_tables` writes the results of an experiment into the docs (`make results-*`).
* `animation`, `cycle_figure`, `flow_figure` and `page_picture` draw the pictures in docs/images.
  `treadmill` fetches their video.
* `average_body` writes the body that GLB files show (`make average-body`).
* `h36m_demo` builds a miniature of Human3.6M (`make h36m-demo`).
* `site_files` is a hook that tells MkDocs which files the website has (`make site`).
* `pages` has the shared functions that put a table into a Markdown page.
"""

from pathlib import Path

ROOT = Path(__file__).parents[1]
