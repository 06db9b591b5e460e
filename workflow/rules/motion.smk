# An application: what a person does, with a video and a page that show it. See docs/motion.md.
# planning/motion_jobs.py lists the inputs of each rule.
from flowpose.motion.announcement import announce_motion
from planning.motion_jobs import list_joined
from planning.sequence_jobs import WRITERS

ONLY_SEQUENCE = list(dataset.sequences) if len(dataset.sequences) == 1 else []
ANNOUNCEMENTS.append(lambda: announce_motion(Path(TABLES, *ONLY_SEQUENCE), STARTED))

PAGE = report(
    f"{RESULTS}/page.html",
    caption="../report/page.rst",
    category="Pages",
    labels={"sequence": "{sequence}"},
)
OVERLAY = f"{RESULTS}/overlay.mp4"
JOINED += list_joined(config["exports"])

EXPORTS |= {name: [f"{RESULTS}/{name}"] for name in ("page.html", "overlay.mp4")}
EXPORTS["motion.csv"] = [f"{TABLES}/motion.csv"]


rule measure_motion:
    """The ranges of motion, repetitions and steps of a sequence. For own videos, also its other files."""
    input:
        inputs_of(f"{RESULTS}/motion.csv"),
    output:
        csv=f"{RESULTS}/motion.csv",
        md=f"{RESULTS}/motion.md",
        poses=[f"{RESULTS}/{name}" for name in JOINED if name in WRITERS],
        page=[PAGE, OVERLAY] if JOINED else [],
    log:
        f"{LOGS}/measure_motion.log",
    priority: POSE_PRIORITY
    conda:
        ENVIRONMENT
    threads: threads_of_video if JOINED else 1
    params:
        **key_and_settings(f"{RESULTS}/motion.csv"),
    script:
        "../scripts/measure_motion.py"


if not JOINED:

    rule draw_page:
        """The video with the refined pose, and a page with it, the angles and the tables."""
        input:
            inputs_of(f"{RESULTS}/page.html"),
        output:
            PAGE,
            OVERLAY,
        log:
            f"{LOGS}/draw_page.log",
        benchmark:
            f"{LOGS}/page.benchmark.tsv"
        priority: in_order
        conda:
            ENVIRONMENT
        threads: 4
        params:
            **key_and_settings(f"{RESULTS}/page.html"),
        script:
            "../scripts/draw_page.py"


rule all_motions:
    """A table with a row for each sequence, and one that also has the videos of earlier runs."""
    input:
        inputs_of(f"{TABLES}/motion.csv"),
    output:
        own=multiext(f"{TABLES}/motion", ".csv", ".md"),
        with_earlier=multiext(f"{TABLES}/all_motions", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/{DATASET}/all_motions.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        **key_and_settings(f"{TABLES}/motion.csv"),
    script:
        "../scripts/all_motions.py"
