# How the Makefile installs packages into .venv. Each empty file there marks a finished installation.

PIP := $(BIN)/python -m pip install --disable-pip-version-check
# uv takes half of pip's time.
INSTALL := $(if $(shell command -v uv),uv pip install --python $(BIN)/python,$(PIP)) --require-hashes

# The installers print hundreds of lines. These go to a log, whose end is shown after a failure.
LOG := .venv/install.log
LOGGED = >> $(LOG) 2>&1 || { tail -n 20 $(LOG); echo "The installation failed. Its log is $(LOG)."; exit 1; }
# One line for all steps of an installation.
ANNOUNCE = $(if $(ANNOUNCED),,$(eval ANNOUNCED := yes)echo "Installing packages in .venv (log: $(LOG)). This can take some minutes.")

VENV_PYTHON := $(BIN)/python$(PYTHON_VERSION)
$(VENV_PYTHON):
	@[ ! -e $(BIN)/python ] || { echo ".venv has another Python than $(PYTHON_VERSION). Delete that folder."; exit 1; }
	@$(PYTHON) --version 2>&1 | grep -qF "Python $(PYTHON_VERSION)." \
	  || { echo "Python $(PYTHON_VERSION) is needed, and $(PYTHON) is missing or another version: see docs/how-to/install.md."; exit 1; }
	@$(PYTHON) -m venv .venv

# The package immutables has no wheel for Python 3.14, and not everybody has a C compiler. The wheel for 3.13 works
# there, too: it also contains the same in Python. Its tag has to say so, or uv would replace it.
SITE_PACKAGES := .venv/lib/python$(PYTHON_VERSION)/site-packages
.venv/pose: envs/requirements-pose.txt | $(VENV_PYTHON)
	@$(ANNOUNCE)
	@$(PIP) --require-hashes --constraint $< --no-deps --upgrade \
	  --only-binary=:all: --python-version=3.13 --target $(SITE_PACKAGES) immutables $(LOGGED)
	@for file in $(SITE_PACKAGES)/immutables-*/WHEEL; do printf 'Wheel-Version: 1.0\nTag: py3-none-any\n' > $$file; done
	@$(INSTALL) -r $< $(LOGGED)
	@$(PIP) --no-deps --no-build-isolation --editable . $(LOGGED)
	@touch $@

# With DEVICE=cpu, PyTorch's build for CPUs takes the place of the usual one, which comes with CUDA.
# The file .venv/cpu tells later installations to leave it alone.
CPU_INDEX ?= https://download.pytorch.org/whl/cpu
CPU_BUILDS = $(shell sed -nE 's/^(torch(vision)?==[^ ]+).*/\1+cpu/p' envs/requirements.txt)
INSTALL_CPU_BUILDS = $(PIP) --no-deps --retries 1 --index-url $(CPU_INDEX) $(CPU_BUILDS) >> $(LOG) 2>&1 \
  && touch .venv/cpu \
  || echo "PyTorch's build for CPUs cannot be fetched, so the usual one is installed."
WITHOUT_TORCH = awk '/^[a-z]/ { skip = /^(torch==|torchvision==|triton|nvidia-|cuda-)/ } !skip'
# A lock file lists all dependencies.
INSTALL_LOCKED = if [ -f .venv/cpu ]; then $(WITHOUT_TORCH) $<; else cat $<; fi > $@.txt \
  && $(INSTALL) --no-deps -r $@.txt $(LOGGED)

.venv/workflow: envs/requirements.txt .venv/pose
	@$(ANNOUNCE)
	@if [ "$(DEVICE) $$(uname)" = "cpu Linux" ] || [ -f .venv/cpu ]; then rm -f .venv/cpu; $(INSTALL_CPU_BUILDS); fi
	@$(INSTALL_LOCKED)
	@touch $@

.venv/dev: envs/requirements-dev.txt .venv/workflow
	@$(ANNOUNCE)
	@$(INSTALL_LOCKED)
	@touch $@

.venv/detectors: envs/requirements-detectors.txt .venv/workflow
	@$(ANNOUNCE)
	@$(INSTALL_LOCKED)
	@touch $@

# Without its dependencies, which would replace our pandas, SciPy and OpenCV. The file lists what it needs.
# ptlflow declares Python 3.13 as its last, but runs with ours.
.venv/ptlflow: envs/requirements-ptlflow.txt .venv/workflow
	@$(ANNOUNCE)
	@$(PIP) --require-hashes --ignore-requires-python --no-deps -r $< $(LOGGED)
	@touch $@

# Without its dependencies, which would add a second OpenCV.
.venv/trackeval: benchmarks/wild/requirements.txt .venv/workflow
	@$(ANNOUNCE)
	@$(INSTALL) --no-deps -r $< $(LOGGED)
	@touch $@

# In a folder of its own, so that the workflow's packages stay as they are locked.
.venv/scenes/installed: benchmarks/scenes/requirements.txt .venv/workflow
	@$(ANNOUNCE)
	@$(PIP) --require-hashes --no-deps --upgrade --target $(@D) -r $< $(LOGGED)
	@touch $@
