# The input functions of the rules. The argument `w` is a job's wildcards. methods.smk defines
# `comparison`, which has the methods, and `dataset`, which has the sequences.
from flowpose.errors import check
from flowpose.paper.cycles import changes_network, continues_flow, finetuning_reads_flow
from planning.jobs import plan_jobs
from planning.networks import locate_weights
from planning.resources import choose_short_minutes, name_flow, rank_sequences, share_cores
from planning.rows import choose_examples, choose_finetuned, choose_sequence, describe_cycles
from planning.rows import choose_trained, find_exported, has_sweep, list_linked, list_scored
from planning.rows import require_sequences
from planning.stand_ins import link_if_needed

# --- The files that the config names ---


def given(path):
    """Turn a path from the config into a rule's input; exit if a user's file is missing."""
    # The date of a user's file is ignored, because a settings file tracks the hash of its content.
    if not path or dataset.is_made(path):
        return path or []
    if not (IS_MODULE or Path(path).exists()):
        sys.exit(dataset.describe_missing(path))
    with exit_on_input_error():
        usable = link_if_needed(path)
    # The workflow that has this one as a module may make the file anew.
    return path if IS_MODULE and usable == path else ancient(usable)


def all_given(paths):
    """Turn a dictionary of paths from the config into named inputs of a rule."""
    return {name: given(path) for name, path in paths.items()}


def missing_files(w):
    """List the missing input files that a user's own rule may create, as inputs of a target."""
    # If no rule can create such a file, Snakemake would silently keep the old results, unless the
    # target itself needs the file.
    return [path for path in dataset.list_missing() if IS_MODULE or dataset.may_have_own_rule(path)]


def original_labels(w):
    """Return the original 3D joint positions of each Human3.6M subject, as named inputs."""
    if not (CONFIG.human36m and CONFIG.human36m.raw):
        sys.exit("human36m.raw: not set (name the folder with the D3_Positions of each subject)")
    return all_given(CONFIG.human36m.locate_raw())


def video(w):
    """Return the video of the job's sequence, as an input."""
    return given(dataset[w.sequence].video)


def pose_model(w):
    """Look up the settings of the user's pose model that the job runs."""
    return dataset[w.sequence].models[w.model]


def pretrained(flow):
    """Return the pretrained weights of a flow preset as the input `weights`, if it is a network."""
    # A user's own network may have no weights file; the input is then empty.
    network = CONFIG.flows[flow]
    return {"weights": given(locate_weights(network))} if network.is_network else {}


def trusts_inputs(w):
    """Return the key `trust_inputs` of the job's sequence, for a job with a flow network."""
    # As an input, the key would repeat every flow. Without the key, the planning refuses the weights.
    return dataset[w.sequence].settings.trust_inputs


def training_reads_flow(w):
    """Tell whether the job's finetuning reads the flow of the previous cycle."""
    return finetuning_reads_flow(CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning])


def has_own_functions(w):
    """Tell whether the job's finetuning has terms or a target of the user's."""
    return bool(CONFIG.finetunings[w.finetuning].functions)


def finetuned(w):
    """Return the weights after the job's cycle, and the file with the doubts about them."""
    # A control without training needs no finetuning jobs, which would only copy the weights.
    if not changes_network(CONFIG.finetunings[w.finetuning]):
        return pretrained(w.flow)
    paths = {"weights": PAPER_WEIGHTS, "loss": PAPER_LOSS}
    return {name: path.after(int(w.get("cycle", 1))).format(**w) for name, path in paths.items()}


def is_continued(w):
    """Tell whether the job's finetuned network continues the flow of the previous cycle."""
    return continues_flow(CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning])


def lifter(refinement):
    """Return the user's own weights for the 2D-to-3D lifting network, if a refinement has any."""
    network = comparison.presets.refinements[refinement].network
    return given(network) if isinstance(network, str) else []


# --- Environments, priorities and threads ---


def environment_of_flow(w):
    """Return the conda environment of the job's flow preset."""
    return f"../../envs/{CONFIG.flows[name_flow(w)].kind.environment}.yaml"


def environment_of_pose_model(w):
    """Return the conda environment of a user's pose model: its own, or else that with PyTorch."""
    file = pose_model(w).conda
    return str(Path(file).resolve()) if file else TORCH_ENVIRONMENT


def has_own_detector(w):
    """Tell whether the job's sequence uses a person detector other than MediaPipe's."""
    return dataset[w.sequence].settings.detector != "mediapipe"


def by_sequence(w):
    """Return the priority with which the sequences are finished one after another."""
    return rank_sequences(dataset).get(w.sequence, 0)


def priority_of_flow(w):
    """Return the priority of a job that runs or finetunes a flow preset."""
    # The rank keeps the order of the sequences, and adds at most 1.
    return GPU_PRIORITY + 1 / (1 - by_sequence(w)) if RESOURCES.flow_gpus(w) else by_sequence(w)


def plan_whole_study(w):
    """List all jobs of the study, for the budget that the rule `check` prints."""
    return plan_jobs(dataset, None, has_gpu=bool(RESOURCES.gpus_if(True)))


def count_cores():
    """Return the value of --cores."""
    try:
        return workflow.cores
    except WorkflowError:
        # `--report` needs no --cores.
        return 1


def count_local_cores():
    """Return the number of cores that all jobs share, or None if the jobs run on a cluster."""
    return count_cores() if workflow.local_exec and not workflow.remote_exec else None


def threads_of_video(w):
    """Return a sequence's share of the cores."""
    return share_cores(count_cores(), dataset)


def threads_of_flow(w):
    """Return the threads of a job that runs or finetunes a flow preset."""
    return RESOURCES.flow_threads(w, threads_of_video(w), count_local_cores())


def short_minutes(w, attempt):
    """Return the time limit of a job that a cluster's profile groups with others."""
    return attempt * choose_short_minutes(dataset[w.sequence].video)


# --- The results of methods ---


def scored_results(w):
    """Return the inputs for scoring a method: its final pose and flow, and the references."""
    method = comparison[w.method]
    files = {
        "paths": settings(f"results/{w.method}"),
        "pose": comparison.locate(method, "pose", w.sequence),
        "estimate": INITIAL_POSE.format(**w, **method.parts),
        "keypoints": KEYPOINTS.format(**w, **method.parts),
    }
    if method.has("flow"):
        files["flow"] = comparison.locate(method, "flow", w.sequence)
        files |= {"frames": FRAMES.format(**w), **person_mask(w)}
    return files | true_flow_for(method, w.sequence)


def person_mask(w):
    """Return the initial pose and keypoints from which the scores' person mask is drawn."""
    # All methods of a sequence share the mask, so that their scores can be compared.
    names = {"sequence": w.sequence, "estimator": dataset.choose_mask_estimator(w.sequence)}
    return {
        "mask_pose": INITIAL_POSE.format(**names),
        "mask_keypoints": KEYPOINTS.format(**names),
    }


def true_flow_for(method, sequence):
    """Return the ground-truth flow as an input, if it exists and the method has a flow."""
    if not (method.has("flow") and dataset[sequence].true_flow):
        return {}
    return {"true_flow": TRUE_FLOW.format(sequence=sequence)}


def scores_of(sequence):
    """List the score files of one sequence."""
    return [SCORES.format(sequence=sequence, method=id) for id in list_scored(dataset, sequence)]


def all_scores(w):
    """List the score files of all sequences; exit if there are no sequences."""
    return [path for sequence in require_sequences(dataset) for path in scores_of(sequence)]


def gathered_scores(w):
    """List the files that let a cluster score each sequence in one job. One machine needs none."""
    return [] if workflow.local_exec else expand(GATHERED, sequence=list(dataset.sequences))


def swept_scores(w):
    """List the score files for sweep.png; exit if the study has no sweep."""
    with exit_on_input_error():
        remedy = "list several values in a preset, as in learning_rate: [1.0e-4, 1.0e-3]"
        check(has_sweep(comparison), "sweep.png", "no method has a sweep", remedy)
    return all_scores(w)


def exported(w):
    """Look up the method that an export or a page shows."""
    return find_exported(comparison, w.row)


def exported_poses(w):
    """Return the inputs of an export: the keypoints, and the pose before and after the method."""
    return {
        "before": INITIAL_POSE.format(sequence=w.sequence, **exported(w).parts),
        "keypoints": KEYPOINTS.format(sequence=w.sequence, **exported(w).parts),
        "after": comparison.locate(exported(w), "pose", w.sequence),
    }


def exported_flow(w):
    """Return the final flow of the exported method; exit if the method has no flow."""
    return comparison.locate(find_exported(comparison, w.row, needs_flow=True), "flow", w.sequence)


def exported_estimator(w):
    """Return the settings file of the exported method's estimator, which has the frame rate."""
    return settings(f"sequences/{w.sequence}/estimators/{exported(w).parts['estimator']}")


def flows_of_page(w):
    """Return the initial and the final flow of the method on a page, if the method has a flow."""
    if not exported(w).has("flow"):
        return {}
    initial = comparison.get_initial_estimate(exported(w))
    return {
        "initial_flow": comparison.locate(initial, "flow", w.sequence),
        "flow": exported_flow(w),
    }


def evaluation(w):
    """Return the ground truth, and the scores before and after the method that a page shows."""
    rows = comparison.get_initial_estimate(exported(w)), exported(w)
    return {
        "truth": TRUTH.format(**w),
        "scores": [SCORES.format(**w, method=row.id) for row in rows],
    }


def linked_exports(w):
    """List the files that a page links. The config's exports are not made for further methods."""
    return (
        [] if w.row else [f"{dataset[w.sequence].folder}/{name}" for name in list_linked(dataset)]
    )


def example_results(methods, sequence):
    """Return the inputs of a figure of some methods: their results on one sequence."""
    return {
        "frames": FRAMES.format(sequence=sequence),
        "truth": TRUTH.format(sequence=sequence),
        "example_poses": [comparison.locate(method, "pose", sequence) for method in methods],
        "example_flows": [comparison.locate(method, "flow", sequence) for method in methods],
    }


def shown_target(sequence):
    """Return the further inputs from which cycles.png makes the first target again."""
    _, method = choose_finetuned(comparison)
    return {
        "finetuning": settings(f"finetunings/{method.parts['finetuning']}"),
        "keypoints": KEYPOINTS.format(sequence=sequence, **method.parts),
    }


def environment_of_target(w):
    """Return the conda environment for cycles.png, in which a user's target must be able to run."""
    _, method = choose_finetuned(comparison)
    has_own = "target" in CONFIG.finetunings[method.parts["finetuning"]].functions
    return environment_of_flow(method.parts) if has_own else ENVIRONMENT


def cycles_of(sequences):
    """List the scores after each cycle of the paper's method, for the curves of cycles.png."""
    runs = (
        ids
        for item in describe_cycles(comparison)["curves"]
        for ids in (item["ids"], *item["repeats"])
    )
    ids = dict.fromkeys(id for run in runs for id in run)
    return [SCORES.format(sequence=name, method=id) for name in sequences for id in ids]


def losses_and_true_flow(w):
    """Return the losses and the true flow of the example's sequence, for figure.png."""
    sequence, methods = choose_sequence(dataset), choose_examples(comparison)
    # The panel has room for the finetunings of one method.
    trained = choose_trained(comparison)
    losses = comparison.locate(trained, "losses", sequence) if trained else []
    return {"losses": losses, **true_flow_for(methods[0], sequence)}
