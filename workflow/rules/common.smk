# The paths and constants that the rules share. README.md shows how to add an algorithm or a rule.
from flowpose.settings.parts import NONE
from planning.dataset import any_of
from planning.methods import INITIAL, Algorithm
from planning.resources import READER_MB, USER_MODEL_MB, JobResources, per_attempt, refinement_mb
from planning.stage_settings import locate_settings
from planning.user_texts import UserTexts

# The algorithms by name. Each algorithm's file of rules adds its own entry.
ALGORITHMS = {}
RESOURCES = JobResources(CONFIG, USES_CONDA)

# Each path names the presets on which its file depends.
DATASET = CONFIG.folder
SEQUENCE = f"{DATASET}/{{sequence}}"
FRAMES = f"{SEQUENCE}/frames.h5"
TRUTH = f"{SEQUENCE}/truth.h5"
TRUE_FLOW = f"{SEQUENCE}/true_flow.h5"
INITIAL_POSE = f"{SEQUENCE}/estimators/{{estimator}}/pose_0.h5"
KEYPOINTS = f"{SEQUENCE}/estimators/{{estimator}}/keypoints.h5"
INITIAL_FLOW = f"{SEQUENCE}/flows/{{flow}}/flow_0.h5"
# The wildcard is the algorithm with all its presets, such as `filter.mediapipe.gaussian`.
SCORES = f"{SEQUENCE}/scores/{{method}}.h5"
# The folder for a method's page and exports. The wildcard `row` is `methods/<name>/`, or is empty
# for the method that the config key `show` selects.
EXPORTS = f"{SEQUENCE}/{{row}}"
LOGS = f"{SEQUENCE}/logs"
DATASET_LOGS = f"{CONFIG.results}/logs/{CONFIG.dataset}"


wildcard_constraints:
    sequence=r"[^/.][^/]*",
    estimator=r"[\w-]+",
    flow=r"[\w-]+",
    crop_flow=r"[\w-]+",
    finetuning=r"[\w-]+",
    refinement=r"[\w-]+",
    cycle=r"[1-9]\d*",
    row=r"(?:methods/[^/]+/)?",


ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/torch.yaml"
# Jobs that read the user's files, or make the pose, run first. So bad files are found before a
# network runs, and users who only need the pose get it early.
INPUT_PRIORITY = 10
# A GPU's next job gets the cores that its last job has freed.
GPU_PRIORITY = 6
# A result is scored at once, so that `make status` can show it.
SCORE_PRIORITY = 5
# The wildcard constraint for the second and all later cycles.
LATER_CYCLES = r"[2-9]|[1-9]\d+"


class CyclePaths:
    """The paths of a result after 0, 1, ... cycles; the last pattern serves all later cycles."""

    def __init__(self, *paths):
        self.paths = paths

    def after(self, cycle):
        """Return the path after the given number of cycles, with its other wildcards unfilled."""
        return self.paths[min(cycle, len(self.paths) - 1)].replace("{cycle}", str(cycle))

    def current(self, w):
        """Return the path of the result in the job's own cycle, for use as an input function."""
        return self.after(int(w.cycle)).format(**w)

    def previous(self, w):
        """Return the path of the result in the cycle before the job's, as an input function."""
        return self.after(int(w.cycle) - 1).format(**w)


def announce(text):
    """Return a rule's `message` from a text with wildcards, such as "{sequence}: scoring"."""
    # Without a message, Snakemake lists a job's files and resources, which a dry run should show.
    return None if IS_DRY_RUN else text.replace("{", "{wildcards.")


def settings(key):
    """Return the path of a settings file, which reruns a rule if its settings change."""
    # `key` names the group of settings, such as "refinements/{refinement}".
    return locate_settings(DATASET, key)


def code(script):
    """Return the path of a file that changes when a rule's script or .smk file is edited."""
    # "paper/finetune" stands for paper.smk, scripts/stages/finetune.py, and that script's imports.
    return settings(f"code/{script}")
