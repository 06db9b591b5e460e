# What to know before a long run: its cost, and for Human3.6M the errors of the first estimates.

# The networks are timed on a few frames of the first sequence. The wildcards are those of the parts.
TIMINGS = f"{SEQUENCE}/timings"
TIMING_OF = {
    "flow": f"{TIMINGS}/flow.{{flow}}.json",
    "finetuning": f"{TIMINGS}/finetuning.{{estimator}}.{{flow}}.{{finetuning}}.json",
    "crop_flow": f"{TIMINGS}/adaptation.{{estimator}}.{{crop_flow}}.json",
}


rule check:
    """State the time and the disk for each method. METRO's errors are shown beside its published ones."""
    input:
        tables=checked_tables,
        videos=lambda w: [given(item.video) for item in dataset.sequences.values()],
        # Each download that fails says where to put its files.
        downloads=lambda w: dataset.list_downloads(),
        timings=lambda w: [path for item in study.methods for path in timings(item).values()],
    log:
        f"{DATASET_LOGS}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        methods=lambda w: {
            method.name: {
                "parts": method.parts,
                "settings": study.list_settings(method),
                "timings": timings(method),
            }
            for method in study.methods
        },
        sequences=lambda w: {
            name: {
                "video": item.video,
                "settings": item.select("fps", "frames", "crop"),
                "has_true_flow": bool(item.true_flow),
            }
            for name, item in dataset.sequences.items()
        },
    script:
        "../scripts/check.py"


rule time_flow:
    """The seconds and the bytes of the first flow for a pair of frames."""
    input:
        unpack(lambda w: pretrained(w.flow)),
        network=settings("flows/{flow}"),
        frames=FRAMES,
        # This may be another machine than in the last run.
        trigger=lambda w: run_if(True),
    output:
        TIMING_OF["flow"],
    log:
        f"{LOGS}/time_flow.{{flow}}.log",
    conda:
        lambda w: environment_of_flow(w.flow)
    resources:
        gpu=lambda w: gpus_of_flow(w.flow),
        mem_mb=memory_of_flow,
    script:
        "../scripts/time_flow.py"


rule time_finetuning:
    """The seconds of a training step, and those of the finetuned flow for a pair."""
    input:
        unpack(lambda w: pretrained(w.flow)),
        network=settings("flows/{flow}"),
        finetuning=settings("finetunings/{finetuning}"),
        frames=FRAMES,
        estimate=FIRST_POSE,
        keypoints=KEYPOINTS,
        trigger=lambda w: run_if(True),
    output:
        TIMING_OF["finetuning"],
    log:
        f"{LOGS}/time_finetuning.{{estimator}}.{{flow}}.{{finetuning}}.log",
    conda:
        lambda w: environment_of_flow(w.flow)
    resources:
        gpu=lambda w: gpus_of_flow(w.flow),
        mem_mb=memory_of_finetuning,
    script:
        "../scripts/time_finetuning.py"


rule time_adaptation:
    """The seconds of the guided method's flow for a pair of crops."""
    input:
        unpack(lambda w: pretrained(w.crop_flow)),
        network=settings("flows/{crop_flow}"),
        estimator=settings("sequences/{sequence}/estimators/{estimator}"),
        video=video,
        frames=FRAMES,
        estimate=FIRST_POSE,
        keypoints=KEYPOINTS,
        trigger=lambda w: run_if(True),
    output:
        TIMING_OF["crop_flow"],
    log:
        f"{LOGS}/time_adaptation.{{estimator}}.{{crop_flow}}.log",
    conda:
        lambda w: environment_of_flow(w.crop_flow)
    resources:
        gpu=lambda w: gpus_of_flow(w.crop_flow),
        mem_mb=memory_of_flow,
    script:
        "../scripts/time_adaptation.py"


rule check_data:
    """The errors of an estimator, and the sequences with bad files. It fails only if all are bad."""
    input:
        checked_files,
        trigger=lambda w: run_if(True),
    output:
        multiext(f"{DATASET}/check.{{estimator}}", ".csv", ".md"),
    log:
        f"{DATASET_LOGS}/check_data.{{estimator}}.log",
    # Its warnings must reach the terminal.
    localrule: True
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        mem_mb=2000,
    params:
        sequences=checked_sequences,
        missing=lambda w: {
            name: reason for name, reason in dataset.missing.items() if name not in CONFIG.exclude
        },
        difference=difference_from_metro,
    script:
        "../scripts/check_data.py"
