# `make api-docs` builds the reference of the Python API from the docstrings, in site/.
site_name: flowpose
docs_dir: docs/api
strict: true
theme: readthedocs
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [workflow/scripts]
          options:
            docstring_style: google
            heading_level: 3
            show_root_heading: true
            show_source: false
