# What the rules of ../figures.smk call.
def all_losses(sequence):
    """The weights_k.h5 of each finetuning."""
    is_finetuned = sequence.settings.flow.adaptation == "finetune"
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
