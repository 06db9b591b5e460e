# The targets for users. `make help` lists those that have a comment after ##.

PYTHON ?= python3
CORES ?= $(shell getconf _NPROCESSORS_ONLN)
BIN := .venv/bin
# flowpose lists the errors of failed jobs itself.
SNAKEMAKE = $(BIN)/snakemake --quiet rules host --cores $(CORES)
CONFIG = $(if $(DEVICE),--config device=$(DEVICE))

.PHONY: table paper h36m pose ptlflow gpu-check site help
.DELETE_ON_ERROR:

table: .venv/workflow ## Install flowpose and run the demo (default).
	@PYTHONPATH=workflow/scripts TQDM_DISABLE=1 $(BIN)/snakemake --logger progress --cores $(CORES) $(CONFIG)

paper: .venv/workflow ## Compare the paper's exact finetuning with the fast one.
	$(SNAKEMAKE) results/table.csv --configfile config/demo_paper.yaml $(CONFIG)

h36m: .venv/workflow ## Run Human3.6M without a GPU. It needs licensed files.
	$(SNAKEMAKE) check --configfile config/h36m_fast.yaml $(CONFIG)
	$(SNAKEMAKE) results/table.csv --configfile config/h36m_fast.yaml $(CONFIG)

pose: .venv/pose ## Install only what your own videos need, without PyTorch.

.venv/workflow: ## Install the whole workflow, with PyTorch.

ptlflow: .venv/ptlflow ## Add the flow networks of ptlflow (docs/own-network.md).

gpu-check: DEVICE = cuda
gpu-check: .venv/dev ## Check flowpose on a GPU. DEVICE=cpu tries it without one.
	$(BIN)/python benchmarks/gpu_check.py --device $(DEVICE)

site: .venv/dev ## Build the docs as a website, site/index.html.
	$(BIN)/mkdocs build

help: ## Show this list.
	@awk -F ':.* ## ' '/^[a-z.].* ## / { printf "make %-16s%s\n", $$1, $$2 }' Makefile
	@echo
	@echo "Options: CORES=4, PYTHON=python3.12, DEVICE=cpu or DEVICE=cuda."
	@echo "maintainers.mk has the targets for tests, linters, benchmarks and docs."

include envs/install.mk maintainers.mk
