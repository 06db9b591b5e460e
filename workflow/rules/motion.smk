# An application: what a person does, with a video and a page that show it. See docs/motion.md.
from flowpose.motion.announcement import announce_motion
from flowpose.motion.exports.writers import MOTION_WRITERS
from planning.end_of_run import list_further_targets
from planning.given_files import digest_files

if HAS_DEFAULT_EXPORTS and config["preset"] == "video":
    config["exports"] += ["page.html", "motion.csv", "overlay.mp4"]

ONLY_SEQUENCE = dataset.reported if len(dataset.reported) == 1 else []
ANNOUNCEMENTS.append(lambda: announce_motion(Path(TABLES, *ONLY_SEQUENCE), STARTED))

PAGE = report(
    f"{RESULTS}/page.html",
    caption="../report/page.rst",
    category="Pages",
    labels={"sequence": "{sequence}"},
)
OVERLAY = f"{RESULTS}/overlay.mp4"
# With the table, the page also compares before and after, so it waits for the flows and the scores.
COMPARES = "table.csv" in config["exports"]
# Starting a job takes longer than writing a pose. So one job writes all that is wanted together.
JOINS_PAGE = not COMPARES and bool(
    {"page.html", "overlay.mp4"} & set(config["exports"])
)
# They are taken from the formats of exports.smk, so that only one rule makes each file.
JOINED_POSES = {
    name: WRITERS.pop(name)
    for name in ("pose.npz", "pose.csv")
    if JOINS_PAGE and name in config["exports"]
}

WRITERS |= MOTION_WRITERS
EXPORTS |= {
    name: [f"{RESULTS}/{name}"] for name in [*JOINED_POSES, "page.html", "overlay.mp4"]
}
EXPORTS["motion.csv"] = [f"{TABLES}/motion.csv"]

frame_rates = lambda w: [recording.settings.fps for recording in sequence(w).recordings]
further_targets = lambda w: list_further_targets(dataset, w.sequence)
# The videos of earlier runs, which this config does not have.
earlier_motions = lambda w: [
    str(path)
    for path in sorted(Path(TABLES).glob("*/motion.csv"))
    if not dataset.entry(path.parent.name) and path.parent.name not in dataset.missing
]


rule measure_motion:
    """The ranges of motion, repetitions and steps of a sequence. For own videos, also its other files."""
    input:
        unpack(pose_before_and_after),
        videos=videos if JOINS_PAGE else [],
    output:
        csv=f"{RESULTS}/motion.csv",
        md=f"{RESULTS}/motion.md",
        poses=[f"{RESULTS}/{name}" for name in JOINED_POSES],
        page=[PAGE, OVERLAY] if JOINS_PAGE else [],
    log:
        f"{LOGS}/measure_motion.log",
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video if JOINS_PAGE else 1
    params:
        writers=[writer.function for writer in JOINED_POSES.values()],
        fps=frame_rates,
        further_targets=further_targets if JOINS_PAGE else None,
        content=content(videos) if JOINS_PAGE else None,
        code=code_digest(
            "measure_motion.py", *(writer.module for writer in JOINED_POSES.values())
        ),
    script:
        "../scripts/measure_motion.py"


if not JOINS_PAGE:

    rule draw_page:
        """The video with the refined pose, and a page with it, the angles and the tables."""
        input:
            unpack(pose_before_and_after),
            videos=videos,
            truth=result("truth") if COMPARES else [],
            pose_scores=f"{CACHE}/pose_scores.h5" if COMPARES else [],
            flow_scores=lambda w: first_and_last(flow_scores(w)) if COMPARES else [],
            flows=lambda w: first_and_last(flows(w)) if COMPARES else [],
        output:
            PAGE,
            OVERLAY,
        log:
            f"{LOGS}/draw_page.log",
        benchmark:
            f"{LOGS}/draw_page.benchmark.tsv"
        priority: in_order
        conda:
            ENVIRONMENT
        threads: 4
        params:
            fps=frame_rates,
            further_targets=further_targets,
            content=content(videos),
            code=code_digest("draw_page.py"),
        script:
            "../scripts/draw_page.py"


rule all_motions:
    """A table with a row for each sequence, and one that also has the videos of earlier runs."""
    input:
        [f"{TABLES}/{name}/motion.csv" for name in dataset.reported],
    output:
        own=multiext(f"{TABLES}/motion", ".csv", ".md"),
        with_earlier=multiext(f"{TABLES}/all_motions", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/{DATASET}/all_motions.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        dataset=DATASET,
        missing=list(dataset.missing),
        # These are no inputs, as this config could not make them again.
        earlier=earlier_motions,
        content=lambda w: digest_files(earlier_motions(w)),
        code=code_digest("all_motions.py"),
    script:
        "../scripts/all_motions.py"
