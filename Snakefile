from snakemake.utils import min_version

min_version("9.21.1")


include: "workflow/rules/setup.smk"


# The default config is the demo. A --configfile that names videos of its own replaces it.
if not Config.names_videos(config):
    DEMO = Path("config/config.yaml")

    configfile: exit_if_unreadable(DEMO if DEMO.exists() else HOME / DEMO)


USER_KEYS = locate_demo_files(config, HOME)
with exit_on_input_error():
    check_config_files(workflow.configfiles)
    CONFIG = Config.read(USER_KEYS)
# Scripts and the report see the complete config, too.
config = CONFIG.model_dump(mode="json") | {"folder": CONFIG.folder}


# What all stages share: paths, input functions, the files that track settings and code, and downloads.
include: "workflow/rules/common.smk"
include: "workflow/rules/inputs.smk"
include: "workflow/rules/triggers.smk"
include: "workflow/rules/settings.smk"
include: "workflow/rules/fetch.smk"
# Stage 1: extract the frames of each video.
include: "workflow/rules/frames.smk"
# Stage 2: prepare the labels of Human3.6M as VideoPose3D's npz files.
# Stage 3: fetch METRO's poses and DCPose's keypoints.
include: "workflow/rules/human36m.smk"
# Read these or any other labels and estimates, and run the pretrained RAFT.
include: "workflow/rules/truth.smk"
include: "workflow/rules/initial.smk"
# Stage 4: finetune RAFT toward the pose on a GPU, and refine the pose against the flow, in cycles.
include: "workflow/rules/paper.smk"
# The alternatives to stage 4: our guided method, and two controls. Include your own algorithm here.
include: "workflow/rules/guided.smk"
include: "workflow/rules/filter.smk"
include: "workflow/rules/drawn.smk"
# Stage 5: score the config's methods, and aggregate their errors into tables.
include: "workflow/rules/methods.smk"
include: "workflow/rules/tables.smk"
# The tracker, for videos without estimates.
include: "workflow/rules/people.smk"
# Extract the flow and the poses of a whole data set, without comparing methods.
include: "workflow/rules/extract.smk"
# Figures, exports, the checks before a long run, and the messages of a run.
include: "workflow/rules/figures.smk"
include: "workflow/rules/exports.smk"
include: "workflow/rules/check.smk"
include: "workflow/rules/messages.smk"


rule all:
    """Make the files that the config key `exports` lists; by default, the results table."""
    default_target: True
    input:
        list_targets(dataset) if CONFIG.extract is None else rules.extract.output,
        missing_files,
    message:
        announce("Everything is up to date")


rule table:
    """Make the results table, without having to name the config's folder of results."""
    input:
        f"{CONFIG.results}/table.csv",
    message:
        announce("The table is up to date")
