# The quick checks. .ci/run has the slow ones, too.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Lint, and build the site
        run: make lint DEVICE=cpu
      - run: make test
      - run: make wheel

  # The command and the Python API. Studies need Linux, macOS or WSL2.
  windows:
    runs-on: windows-2025
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: python -m pip install . pytest
      # The checkout is on another drive than the user's cache.
      - run: python -m pytest --noconftest --basetemp results/tests -o pythonpath= tests/windows
        env:
          FLOWPOSE_WINDOWS: "1"
