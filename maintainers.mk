# The targets for maintainers. The Makefile includes this file.

# One worker per core, at most 4. Each runs whole test files, and the slowest files start first.
PARALLEL := --numprocesses logical --maxprocesses 4 --dist loadfile --no-loadscope-reorder
QUICK := -m "not slow and not release"
# All tests of CI. In a single run of pytest, they share the projects that the fixtures have finished.
WITH_ALL_TOOLS = FLOWPOSE_SLURM=1 FLOWPOSE_CONDA=1 FLOWPOSE_BROWSER=1 FLOWPOSE_FOOTAGE="$(FOOTAGE)"
OF_CI = -m "not release and not histories$(if $(FOOTAGE),, and not footage)"
# conda, SLURM and the browser each have one real run in CI. `make test-release` adds their variants.
ONE_RUN := -m "not release"
# For programs that start one process per core, or that measure times.
ONE_THREAD := OMP_NUM_THREADS=1 $(BIN)/python
# The last file that the renderer writes.
RENDERED := data/scenes/whirl/joints.npz

.PHONY: test durations test-shapes test-slow test-footage test-release test-variants test-histories test-architectures test-slurm test-browser test-gltf test-without-compiler test-conda test-windows unit golden faults
.PHONY: lint lint-python lint-workflow wheel bench bench-wide bench-busy bench-step bench-scale scenes fusion-pairs train-fusion results-fusion average-body docs animation flow-figure page-picture lock
.PHONY: results-wild results-jhmdb results-demo results-cost results-clips results-h36m results-h36m-modes results-h36m-poses results-train-pose results-good-poses results-actions results-sintel results-long-scenes results-images results-limbs results-exact results-toes results-bias results-seeds

# ALL=1 adds the slow tests, and those with conda, SLURM and the browsers, which need root.
test: .venv/dev
	$(if $(ALL),$(WITH_ALL_TOOLS)) $(BIN)/python -m pytest $(PARALLEL) $(if $(ALL),$(OF_CI),$(QUICK))

# Run the tests of ALL=1, and write tests/durations.csv.
durations: .venv/dev
	$(WITH_ALL_TOOLS) $(BIN)/python -m pytest $(PARALLEL) $(OF_CI) --record-durations

# The quick tests, while every call of the library checks its types and the shapes of its arrays.
test-shapes: .venv/dev
	FLOWPOSE_SHAPES=1 $(BIN)/python -m pytest $(PARALLEL) $(QUICK)

# The slower tests of the library, the runs of the workflow, and what they repeat after a change.
test-slow: .venv/dev
	$(BIN)/python -m pytest $(PARALLEL) -m "slow and not release and not histories and not footage"

# The tracker's hard cases whose footage is in no package. They download it from GitHub,
# unless the folder FOOTAGE has files with the same SHA-256.
test-footage: .venv/dev
	FLOWPOSE_FOOTAGE="$(FOOTAGE)" $(BIN)/python -m pytest -m footage tests/unit/estimates/tracking

# All that CI leaves out. It takes hours, and SLURM needs root.
test-release: ONE_RUN :=
test-release: test-shapes test-variants test-conda test-browser test-gltf test-slurm test-footage test-histories test-architectures test-without-compiler test-windows golden

# The tests with the mark `release`: further data sets, other tools, rare failures, and many seeds.
test-variants: .venv/dev .venv/ptlflow .venv/detectors .venv/trackeval
	$(BIN)/python -m pytest $(PARALLEL) -m release

# Random histories of changes and failures. Each must end with the results of a clean run.
HISTORIES ?= 200
test-histories: .venv/dev
	HISTORIES=$(HISTORIES) $(BIN)/python -m pytest --numprocesses 2 -m histories -rP \
	  tests/workflow/test_histories.py
	HISTORIES=$(HISTORIES) $(BIN)/python -m pytest --numprocesses 2 -k random_history tests/unit/command

# Train each architecture of ptlflow for two steps, with random weights.
test-architectures: .venv/dev .venv/ptlflow
	FLOWPOSE_ARCHITECTURES=1 $(BIN)/python -m pytest --numprocesses 2 tests/unit/flow/networks/test_ptlflow_architectures.py

# Tests of profiles/slurm and profiles/generic. Run them as root on Debian: they install SLURM and start it on this machine.
test-slurm: .venv/dev
	FLOWPOSE_SLURM=1 $(BIN)/python -m pytest $(ONE_RUN) tests/workflow/test_slurm.py

# Tests of the page of a sequence in a browser. As root on Debian, they install Chromium and Firefox if needed.
test-browser: .venv/dev
	FLOWPOSE_BROWSER=1 $(BIN)/python -m pytest $(ONE_RUN) tests/unit/viz/test_*_in_browser.py

# Check a GLB file with Khronos' validator, and play it in three.js and Blender. It needs npm, and Blender's Python 3.13.
test-gltf: .venv/dev
	npm install --silent --prefix .venv/gltf gltf-validator@2.0.0-dev.3.10 three@0.188.0
	$(BIN)/uv venv --quiet --clear --python 3.13 .venv/gltf/venv
	$(BIN)/uv pip install --quiet --python .venv/gltf/venv bpy==5.3.1
	FLOWPOSE_GLTF=.venv/gltf $(BIN)/python -m pytest tests/unit/exports/test_pose_glb.py

# An own video and `pip install .` without a C compiler, in a Python that micromamba installs.
test-without-compiler: .venv/dev
	FLOWPOSE_NO_COMPILER=1 $(BIN)/python -m pytest tests/workflow/test_without_compiler.py

# The installed command and the API in a Python for Windows, under Wine. As root on Debian, it installs Wine.
test-windows: .venv/dev
	tests/windows/wine.sh

# `snakemake --sdm conda` from a Snakemake without other packages. micromamba installs conda.
test-conda: .venv/dev
	FLOWPOSE_CONDA=1 $(BIN)/python -m pytest $(ONE_RUN) tests/workflow/test_conda.py

# The tests of the library alone, without runs of the workflow.
unit: .venv/dev
	$(BIN)/python -m pytest $(PARALLEL) $(QUICK) tests/unit

lint: lint-python lint-workflow site

lint-python: .venv/dev
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/lint-imports --no-cache

lint-workflow: .venv/dev
	$(BIN)/snakefmt --check Snakefile workflow
	$(BIN)/snakemake --lint

# Build the wheel in dist/, and import its API in an empty environment.
wheel: .venv/dev
	rm -rf dist
	$(BIN)/uv build --quiet --wheel
	$(BIN)/uv venv --quiet --python $(BIN)/python dist/venv
	$(BIN)/uv pip install --quiet --python dist/venv dist/*.whl
	dist/venv/bin/python -I -c "import flowpose.steps"
	dist/venv/bin/flowpose --version
	rm -r dist/venv

# Compare the paper's method with results of the authors' code in tests/golden.
# The random weights of RAFT are not stored there, but generated from their seed.
golden: .venv/workflow
	$(BIN)/python tests/golden/random_raft.py .venv/raft-random.pth
	$(BIN)/python tests/helpers/golden_check.py tests/golden --weights .venv/raft-random.pth

# Interrupt twenty runs at random moments, and finish them. `make test-variants` does this with two.
faults: .venv/dev
	FAULTS=20 $(BIN)/python -m pytest tests/workflow/test_faults.py

# Compare ptlflow in flowpose with a direct call, and RAFT and the pose's optimisation with the authors' way.
# Each number is the median of REPEATS runs, by default 3.
bench: .venv/workflow
	$(BIN)/python -m benchmarks.bench --device $(or $(DEVICE),cpu)

# Every feature through each interface, on a small and a large input. ONLY='flo|page' selects features, and VIDEO= another clip.
bench-wide: .venv/workflow
	$(SNAKEMAKE) fetch resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam02.mp4 \
	  $(addprefix resources/downloads/mediapipe/mediapipe/modules/pose_,detection/pose_detection.tflite landmark/pose_landmark_full.tflite)
	$(BIN)/python -m benchmarks.wide.run --only "$(ONLY)" $(if $(VIDEO),--video "$$VIDEO")

# A finetuning beside busy processes.
bench-busy: .venv/workflow
	$(SNAKEMAKE) fetch
	$(BIN)/python -m benchmarks.bench_busy

# One exact training step at the paper's size, against torchvision's RAFT. It takes 18 GB, and a quarter of an hour or more.
bench-step: .venv/workflow
	$(ONE_THREAD) -m benchmarks.bench_step

# The disk space that the paper's experiment takes.
# The first call also computes ten flows of the real recording at full size, in up to an hour.
bench-scale: .venv/workflow results/h36m-full-size/table.csv
	$(BIN)/python -m benchmarks.bench_scale

results/h36m-full-size/table.csv: | .venv/workflow
	$(CONVERT_C2F)
	$(CALM) $@ --configfile config/h36m.yaml benchmarks/configs/h36m_full_size.yaml --config device=$(or $(DEVICE),cpu) --cores $(CORES)

# Render the scenes of benchmarks/configs/scenes.yaml to data/scenes.
scenes: .venv/scenes/installed
	$(ONE_THREAD) -m benchmarks.scenes.render

# Render pairs to data/fusion, and train the fusion network on them (docs/explanations/fusion.md).
fusion-pairs: .venv/scenes/installed
	$(ONE_THREAD) -m training.fusion.render_pairs data/fusion

train-fusion: .venv/dev fusion-pairs
	$(ONE_THREAD) -m training.fusion.train_fusion data/fusion
	$(ONE_THREAD) -m training.fusion.train_edges data/fusion

results-fusion: .venv/scenes/installed
	$(ONE_THREAD) -m training.fusion.render_pairs data/fusion --split validation
	$(ONE_THREAD) -m training.fusion.validate_fusion data/fusion

# Convert anny's average body to the one that GLB files show.
average-body: .venv/scenes/installed
	$(BIN)/python -m tools.average_body

# Write what follows from the code: the schema, the tables of keys, formats and metrics, docs/reference/api.md, and the pictures of the rules.
docs: .venv/dev
	$(BIN)/python -m tools.generate

# Run an experiment, and write its tables into the documents.
WRITE_TABLES := $(BIN)/python -m tools.result_tables

# TABLES='cuts people' leaves out the tables flow, parkour and joints. HALF=test is only for a release.
# DETECTOR=facebook/detr-resnet-50 writes the table of people for that detector.
# FLOW=my.py:build only prints the table of the flow, with that network. WEIGHTS is its checkpoint, if it needs one.
results-wild: $(if $(FLOW),.venv/workflow,.venv/trackeval) $(if $(DETECTOR),.venv/detectors)
ifdef FLOW
	@$(BIN)/python -m benchmarks.wild.own_network "$(FLOW)" $(if $(WEIGHTS),--weights "$(WEIGHTS)") --clones "$(CLONES)"
else
	$(ONE_THREAD) -m benchmarks.wild.run $(if $(HALF),--half $(HALF)) $(if $(TABLES),--tables $(TABLES)) \
	  $(if $(DETECTOR),--detector $(DETECTOR)) --clones "$(CLONES)"
endif

results-jhmdb: jhmdb
	$(WRITE_TABLES) jhmdb$(if $(filter test,$(HALF)),-test)

results-seeds: .venv/workflow
	$(BIN)/python -m benchmarks.wild.prepare "$(CLONES)" JHMDB JHMDB-study
	$(SNAKEMAKE) table --configfile config/config.yaml benchmarks/configs/demo_seeds.yaml
	$(SNAKEMAKE) table --configfile config/jhmdb.yaml benchmarks/configs/jhmdb_seeds.yaml
	$(WRITE_TABLES) seeds

results-demo: table
	$(WRITE_TABLES) demo
	$(BIN)/python -m tools.cycle_figure
	cp results/demo/figure.png docs/images/demo.png

animation: .venv/pose
	$(BIN)/python -m tools.animation

flow-figure: .venv/workflow
	$(BIN)/python -m tools.flow_figure

page-picture: .venv/dev
	$(BIN)/python -m tools.page_picture

results-cost: .venv/workflow
	$(BIN)/python -m benchmarks.h36m_cost

results-clips: .venv/pose
	$(SNAKEMAKE) results/table.csv --configfile benchmarks/configs/evidence.yaml
	$(WRITE_TABLES) clips

# C2F is a checkout of the repository that docs/explanations/benchmarks.md names.
CONVERT_C2F = $(if $(C2F),,$(error name the checkout: make $(MAKECMDGOALS) C2F=<folder>; see docs/explanations/benchmarks.md)) \
  $(BIN)/python -m benchmarks.h36m_sample "$(C2F)" data/h36m-sample

results-good-poses: .venv/pose
	$(CONVERT_C2F)
	$(SNAKEMAKE) results/table.csv --configfile benchmarks/configs/good_poses.yaml
	$(WRITE_TABLES) good-poses

# The figures in results/h36m-sample-fast show images of Human3.6M, which may not be published.
results-h36m: .venv/workflow
	$(CONVERT_C2F)
	$(CALM) --configfile config/h36m_fast.yaml benchmarks/configs/h36m_sample_fast.yaml --cores $(CORES)
	$(WRITE_TABLES) h36m

# The table of the fast mode, or with EXACT=1 that of the exact mode.
# device=cpu confirms that the exact mode may take its time there. DEVICE=cuda uses a GPU.
results-h36m-modes: .venv/workflow
	$(CONVERT_C2F)
	$(CALM) table --configfile benchmarks/configs/h36m_windows.yaml \
	  $(if $(EXACT),benchmarks/configs/h36m_windows_exact.yaml) --config device=$(or $(DEVICE),cpu) --cores $(CORES)
	$(WRITE_TABLES) h36m-modes

results-h36m-poses: .venv/workflow
	$(CONVERT_C2F)
	$(SNAKEMAKE) results/table.csv --configfile benchmarks/configs/h36m_sample.yaml
	$(WRITE_TABLES) h36m-poses

results-train-pose: .venv/workflow
	$(CONVERT_C2F)
	PYTHONPATH=docs/examples/train_pose $(BIN)/python -m benchmarks.train_pose data/h36m-sample

# SA_GCN and CAMERAS are clones of the repositories that docs/explanations/benchmarks.md names.
results-actions: .venv/workflow
	$(ONE_THREAD) -m benchmarks.h36m_actions \
	  "$(SA_GCN)" "$(CAMERAS)" results/h36m-actions.csv
	$(WRITE_TABLES) actions

results-sintel: .venv/workflow
	$(SNAKEMAKE) results/table.csv --configfile benchmarks/configs/sintel_small.yaml
	$(WRITE_TABLES) sintel

results-long-scenes: $(RENDERED)
	$(SNAKEMAKE) results/table.csv --configfile benchmarks/configs/long_scenes.yaml
	$(WRITE_TABLES) long-scenes

results-images: $(RENDERED) .venv/workflow
	$(BIN)/python -m benchmarks.wild.prepare "$(CLONES)" JHMDB JHMDB-study TAP-Vid
	$(ONE_THREAD) -m benchmarks.check_images scenes jhmdb tap-vid
	$(WRITE_TABLES) images

results-limbs: .venv/dev
	$(ONE_THREAD) -m benchmarks.check_limbs resources/mocap/feet --write

results-exact: .venv/dev
	$(ONE_THREAD) -m benchmarks.check_exact resources/mocap/feet --write

OPENCAP_FILES := video/video.mp4 joints/sample_mocap.json wham/sample_wham.json mono/sample_mono.json
FETCH_OPENCAP = $(SNAKEMAKE) $(foreach clip,walk stool,$(addprefix resources/downloads/$(clip)_,$(OPENCAP_FILES))) \
  --configfile benchmarks/configs/evidence.yaml

results-toes: .venv/dev
	$(FETCH_OPENCAP)
	$(ONE_THREAD) -m benchmarks.check_toes resources/downloads --write

results-bias: .venv/dev
	$(FETCH_OPENCAP)
	$(ONE_THREAD) -m benchmarks.check_bias resources/downloads --write

$(RENDERED):
	$(MAKE) scenes

# Update the versions of all packages.
lock: .venv/dev
	cd envs && for name in requirements requirements-pose requirements-dev requirements-detectors; do \
	  ../$(BIN)/uv pip compile --quiet --upgrade --universal --python-version $(PYTHON_VERSION) --generate-hashes \
	    --no-emit-index-url --no-annotate --no-header --override overrides.in $$name.in --output-file $$name.txt; done
	$(BIN)/uv pip compile --quiet --upgrade --universal --python-version $(PYTHON_VERSION) --no-emit-index-url \
	  --no-annotate --no-header envs/requirements-movement.in --output-file envs/requirements-movement.txt
	for name in envs/requirements-ptlflow benchmarks/scenes/requirements benchmarks/wild/requirements; do \
	  $(BIN)/uv pip compile --quiet --upgrade --universal --python-version $(PYTHON_VERSION) --no-deps --generate-hashes \
	    --no-emit-index-url --no-annotate --no-header $$name.in --output-file $$name.txt; done
