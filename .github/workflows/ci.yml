# The quick checks for each change, and the release tests once a week. .ci/run has the slow tests.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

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

  # The tests with the mark `release`. SLURM and the browsers are installed from Debian, as root.
  release:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        target: [test-variants, test-conda, test-slurm, test-browser]
    runs-on: ubuntu-24.04
    container: python:3.14-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      # One test installs flowpose from this checkout, which belongs to another user.
      - run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.target == 'test-conda'
      - run: make .venv/dev DEVICE=cpu
      - run: make ${{ matrix.target }} ONE_RUN=
