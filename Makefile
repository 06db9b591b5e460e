# The targets for users. `make help` lists those that have a comment after ##.

PYTHON_VERSION := $(shell cat .python-version)
PYTHON ?= python$(PYTHON_VERSION)
CORES ?= $(shell getconf _NPROCESSORS_ONLN)
BIN := .venv/bin
# flowpose lists the errors of failed jobs itself.
SNAKEMAKE = $(BIN)/snakemake --quiet rules host --cores $(CORES)
CALM = $(BIN)/python -m launching.calm
# A path reaches the shell through the environment, so that neither make nor the shell reads it as code.
literal = $(if $(filter ~/%,$(firstword $1)),$(subst ^~/,$(HOME)/,^$1),$1)
override CONFIG := $(call literal,$(value CONFIG))
override VIDEO := $(call literal,$(value VIDEO))
override DIRECTORY := $(call literal,$(value DIRECTORY))
export CONFIG VIDEO DIRECTORY
CONFIGFILE = $(if $(CONFIG),--configfile "$$CONFIG")
ALL_KEYS = $(if $(DEVICE),device=$(DEVICE)) $(KEYS)
SET_KEYS = $(if $(strip $(ALL_KEYS)),--config $(ALL_KEYS))

.PHONY: table status video h36m-demo h36m jhmdb pose detectors ptlflow gpu-check site help
.DELETE_ON_ERROR:

table: .venv/workflow ## Install flowpose and run the demo, or CONFIG=study.yaml.
	$(if $(filter command,$(origin show)),$(error show is a key of the config: write KEYS='show=$(show)'))
	@$(CALM) $(CONFIGFILE) $(SET_KEYS) --cores $(CORES)

# This must not update the packages under a run that is going on.
status: $(if $(wildcard .venv/pose),,.venv/pose) ## Show the progress of a run, and its table so far.
	@$(BIN)/python -m running.status "$${DIRECTORY:-.}"

video: .venv/pose ## Show the flow and the poses in VIDEO=my.mp4 or a folder.
	$(if $(VIDEO),,$(error name a video or a folder: make video VIDEO=my.mp4))
	$(if $(KEYS),$(error a video takes options, such as OPTIONS='--height 1.7', and no KEYS))
	$(if $(DEVICE),$(error a video takes no DEVICE: set the key device in CONFIG=my.yaml))
	@$(if $(filter command,$(origin CORES)),OMP_NUM_THREADS=$(CORES)) $(BIN)/flowpose "$$VIDEO" $(if $(CONFIG),--config "$$CONFIG") $(OPTIONS)

# Each device and each profile has results of its own. Otherwise, a second machine would have nothing to do.
H36M_DEMO_RESULTS = results$(if $(DEVICE),-$(DEVICE))$(if $(PROFILE),-$(notdir $(PROFILE:/=)))
FOOTAGE_FOLDER = resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos
# Snakemake would look for the files of a profile with a relative path in the folder h36m-demo.
h36m-demo: .venv/workflow ## Run the paper's five stages on a miniature of Human3.6M.
	@$(CALM) $(FOOTAGE_FOLDER)/cam01.mp4 $(FOOTAGE_FOLDER)/cam04.mp4 resources/downloads/raft-sintel/raft-sintel.pth --cores $(CORES)
	@$(BIN)/python -m tools.h36m_demo h36m-demo
	@$(CALM) table --directory h36m-demo $(if $(PROFILE),--profile "$(or $(realpath $(PROFILE)),$(PROFILE))") \
	  --configfile config/h36m.yaml config/h36m_demo.yaml --config results=$(H36M_DEMO_RESULTS) $(ALL_KEYS) --cores $(CORES)
	@echo "The inputs are in the folder h36m-demo, and the table is h36m-demo/$(H36M_DEMO_RESULTS)/table.md."

h36m: .venv/workflow ## Run Human3.6M without a GPU. It needs licensed files.
	$(SNAKEMAKE) check --configfile config/h36m_fast.yaml $(SET_KEYS)
	$(SNAKEMAKE) results/table.csv --configfile config/h36m_fast.yaml $(SET_KEYS)

# Without the clones, the first command prints how to get them.
CLONES ?= data/clones
jhmdb: .venv/workflow ## Run both methods on real clips of JHMDB, without a GPU. HALF=test takes the other half.
	@$(BIN)/python -m benchmarks.wild.prepare "$(CLONES)" JHMDB JHMDB-study
	@$(CALM) results/table.csv table --forcerun table --configfile config/jhmdb.yaml $(if $(filter test,$(HALF)),config/jhmdb_test.yaml) $(SET_KEYS) --cores $(CORES)

pose: .venv/pose ## Install only what your own videos need, without PyTorch.

.venv/workflow: ## Install the whole workflow, with PyTorch.

detectors: .venv/detectors ## Add the person detectors of Hugging Face.

ptlflow: .venv/ptlflow ## Add the flow networks of ptlflow (docs/how-to/own-network.md).

gpu-check: DEVICE = cuda
gpu-check: .venv/dev ## Check flowpose on a GPU. DEVICE=cpu tries it without one.
	$(SNAKEMAKE) resources/downloads/raft-sintel/raft-sintel.pth
	$(if $(filter cuda,$(DEVICE)),$(BIN)/flowpose gpu-check)
	$(BIN)/python -m benchmarks.gpu_check --device $(DEVICE)

site: .venv/dev ## Build the docs as a website, site/index.html.
	$(BIN)/mkdocs build
	@echo "Open site/index.html. For the search, serve the site: $(BIN)/mkdocs serve"

help: ## Show this list.
	@awk -F ':.* ## ' '/^[a-z.].* ## / { printf "make %-16s%s\n", $$1, $$2 }' Makefile
	@echo
	@echo "Options: CORES=4, PYTHON=/path/to/python, DEVICE=cpu or DEVICE=cuda."
	@echo "PROFILE=profiles/slurm runs make h36m-demo on a cluster."
	@echo "DIRECTORY=h36m-demo shows the status of a run in that folder."
	@echo "KEYS='height=1.8' changes keys of a study's config."
	@echo "OPTIONS='--export bvh' passes options to the command of make video."
	@echo "maintainers.mk has the targets for tests, linters, benchmarks and docs."

include envs/install.mk maintainers.mk
