# The figures and the page of each sequence, and a figure of both methods.


def all_losses(sequence):
    """The weights_k.h5 of each finetuning."""
    is_finetuned = sequence.is_paper or sequence.settings.flow.adaptation == "finetune"
    cycles = range(1, sequence.settings.cycles + 1) if is_finetuned else ()
    return [locate(sequence, f"weights_{cycle}.h5") for cycle in cycles]


def drawn_cycles(wildcards):
    """The figures show the first and the last cycle, and the scores of all."""
    sequence = sequence_of(wildcards)
    return {
        "poses": first_and_last(pose_after, sequence),
        "flows": first_and_last(flow_after, sequence),
        "flow_scores": all_flow_scores(sequence),
        "losses": all_losses(sequence),
    }


rule draw_figures:
    """What the method did to a sequence, in two figures."""
    input:
        unpack(drawn_cycles),
        frames=shared("frames.h5"),
        truth=shared("truth.h5"),
        true_flow=true_flow,
        pose_scores=shared("pose_scores.h5"),
        settings=settings_file(),
    output:
        figure=report(
            f"{RESULTS}/figure.png",
            caption="../report/figure.rst",
            category="Sequences",
            labels={"sequence": "{sequence}", "picture": "what changed"},
        ),
        angles=report(
            f"{RESULTS}/angles.png",
            caption="../report/angles.rst",
            category="Sequences",
            labels={"sequence": "{sequence}", "picture": "joint angles over time"},
        ),
        figure_pdf=f"{RESULTS}/figure.pdf",
        angles_pdf=f"{RESULTS}/angles.pdf",
    log:
        f"{LOGS}/draw_figures.log",
    priority: in_order
    conda:
        ENVIRONMENT
    params:
        title="{sequence}",
    script:
        "../scripts/draw_figures.py"


def evaluation_on_page(wildcards):
    """Without a table or a ground truth, the page does not wait for the dense flow."""
    sequence = sequence_of(wildcards)
    has_truth = sequence.entry.get("truth") or sequence.has_true_flow
    if not has_truth and "table.csv" not in config["exports"]:
        return {}
    return {
        "truth": locate(sequence, "truth.h5"),
        "pose_scores": locate(sequence, "pose_scores.h5"),
        "flow_scores": first_and_last(flow_scores_after, sequence),
        "flows": first_and_last(flow_after, sequence),
    }


rule draw_page:
    """The video with the poses, and a page with it and with the angles and errors over time."""
    input:
        unpack(evaluation_on_page),
        video=video,
        before=shared("pose_0.h5"),
        after=last_pose,
        settings=settings_file(),
    output:
        report(
            f"{RESULTS}/page.html",
            caption="../report/page.rst",
            category="Pages",
            labels={"sequence": "{sequence}"},
        ),
        f"{RESULTS}/overlay.mp4",
    log:
        f"{LOGS}/draw_page.log",
    benchmark:
        f"{LOGS}/page.benchmark.tsv"
    priority: in_order
    conda:
        ENVIRONMENT
    threads: threads_of_video
    params:
        fps=setting("fps"),
        title="{sequence}",
    script:
        "../scripts/draw_page.py"


def example_of_methods(wildcards):
    """The first sequence: before the paper's method, and after each method."""
    first = next(iter(dataset.sequences))
    paper, ours = (dataset.sequence(f"{name}/{first}") for name in dataset.methods)
    shown = [(paper, 0), (paper, paper.settings.cycles), (ours, ours.settings.cycles)]
    return {
        "frames": locate(paper, "frames.h5"),
        "truth": locate(paper, "truth.h5"),
        "example_poses": [pose_after(sequence, cycle) for sequence, cycle in shown],
        "example_flows": [flow_after(sequence, cycle) for sequence, cycle in shown],
        "losses": all_losses(paper),
    }


if config["with_paper"] and dataset.sequences:

    rule draw_methods:
        """The first estimate and both methods in one figure."""
        input:
            unpack(scores_of_methods),
            unpack(example_of_methods),
            settings=settings_file(),
        output:
            report(
                f"{TABLES}/figure.png",
                caption="../report/methods.rst",
                category="Data set",
                labels={"shows": "the first estimate and both methods"},
            ),
            f"{TABLES}/figure.pdf",
        log:
            f"{FOLDER}/logs/{DATASET}/draw_methods.log",
        conda:
            ENVIRONMENT
        params:
            contents=table_contents,
        script:
            "../scripts/draw_methods.py"
