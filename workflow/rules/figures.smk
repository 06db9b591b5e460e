# Figures, videos and pages of sequences. They read copies of a few frames and flows (`moment`,
# `small_frames`), as frames.h5 and the flows may be deleted.
rule moment:
    """The pair of frames that the figure shows, with its flows."""
    input:
        frames=result("frames.h5"),
        true_flow=true_flow,
        flow_scores=lambda w: first_and_last(flow_scores(w)),
        flows=lambda w: first_and_last(flows(w)),
    output:
        f"{CACHE}/moment.h5",
    log:
        f"{LOGS}/moment.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("extract_preview.py"),
    script:
        "../scripts/extract_preview.py"


# The figures of a sequence, and what each shows.
FIGURES = {
    "figure": "what changed",
    "angles": "joint angles over time",
}


rule figure:
    """What the method did to a sequence, in two figures."""
    input:
        truth=f"{CACHE}/truth.h5",
        poses=lambda w: first_and_last(poses(w)),
        moment=f"{CACHE}/moment.h5",
        pose_scores=f"{CACHE}/pose_scores.h5",
        flow_scores=flow_scores,
    output:
        [
            report(
                f"{RESULTS}/{name}.png",
                caption=f"../report/{name}.rst",
                category="Sequences",
                labels={"sequence": "{sequence}", "picture": shows},
            )
            for name, shows in FIGURES.items()
        ],
        pdf=[f"{RESULTS}/{name}.pdf" for name in FIGURES],
    log:
        f"{LOGS}/figure.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("draw_figure.py"),
    script:
        "../scripts/draw_figure.py"


rule small_frames:
    """The frames of a sequence as small JPEGs."""
    input:
        frames=result("frames.h5"),
    output:
        f"{CACHE}/small_frames.h5",
    log:
        f"{LOGS}/small_frames.log",
    conda:
        ENVIRONMENT
    params:
        code=code_digest("shrink_frames.py"),
    script:
        "../scripts/shrink_frames.py"


rule comparison_page:
    """Frames, poses and curves of a sequence in a browser: one file, which needs no network."""
    input:
        frames=f"{CACHE}/small_frames.h5",
        truth=result("truth.h5"),
        poses=lambda w: first_and_last(poses(w)),
        pose_scores=f"{CACHE}/pose_scores.h5",
        flow_scores=lambda w: first_and_last(flow_scores(w)),
    output:
        report(
            f"{RESULTS}/comparison.html",
            caption="../report/comparison.rst",
            category="Pages",
            labels={"sequence": "{sequence}", "shows": "before and after"},
        ),
    log:
        f"{LOGS}/comparison_page.log",
    conda:
        ENVIRONMENT
    params:
        cycles=lambda w: sequence(w).config["cycles"],
        code=code_digest("draw_comparison_page.py"),
    script:
        "../scripts/draw_comparison_page.py"


rule comparison:
    """The video of a sequence with its poses and flows."""
    input:
        video=video,
        truth=result("truth.h5"),
        poses=lambda w: first_and_last(poses(w)),
        flows=lambda w: first_and_last(flows(w)),
    output:
        f"{RESULTS}/comparison.mp4",
    log:
        f"{LOGS}/comparison.log",
    benchmark:
        f"{LOGS}/comparison.benchmark.tsv"
    conda:
        ENVIRONMENT
    threads: 4
    params:
        video=lambda w: sequence(w).entry["video"],
        fps=lambda w: sequence(w).entry["fps"],
        cycles=lambda w: sequence(w).config["cycles"],
        content=lambda w: content(video(w)),
        code=code_digest("draw_comparison.py"),
    script:
        "../scripts/draw_comparison.py"
