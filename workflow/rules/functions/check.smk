# What the rules of ../check.smk call.
from planning.code_digest import digest_code
from planning.human36m import compare_with_test_set
from planning.sequence import ASSEMBLY_KEYS

CHECK = multiext(f"{TABLES}/check", ".csv", ".md")
CHECK_LOG = f"{FOLDER}/logs/{DATASET}/check_data.log"
LABELS_LOG = f"{dataset.labels}/logs/make_labels.log"

# The jobs with a network stop if one of these has an error: nothing could be scored after them.
config["check_logs"] = [CHECK_LOG] if config["human36m"] else []
if config["human36m"] and config["human36m"]["raw"]:
    config["check_logs"].insert(0, LABELS_LOG)
# The inputs of a sequence that are checked.
KINDS = ("pose", "keypoints", "truth")


def require_human36m():
    """End the run if files of Human3.6M are missing, and name all of them."""
    if not config["human36m"]:
        sys.exit(
            "check: this target is for Human3.6M (add --configfile config/h36m.yaml; to score "
            "other estimates, request results/table.csv with --config cycles=0)"
        )
    if not config["allow_missing"]:
        with exit_on_input_error():
            dataset.check_human36m()


def checked_sequences():
    return list(map(dataset.sequence, dataset.sequences))


def checked_files(wildcards):
    """The files of sequence n are `video<n>`, `pose<n>_file` and so on."""
    require_human36m()
    files = {}
    for n, sequence in enumerate(checked_sequences()):
        files[f"video{n}"] = video_of(sequence)
        for name, path in sequence.source_files(*KINDS).items():
            files[name.replace("_", f"{n}_", 1)] = given(path)
    return files


def checked_formats(wildcards):
    return {
        f"{kind}{n}": source
        for n, sequence in enumerate(checked_sequences())
        for kind, source in sequence.sources(*KINDS).items()
    }


def checked_code(script, wildcards):
    formats = [item for sequence in checked_sequences() for item in sequence.formats(*KINDS)]
    return digest_code(script, *sorted({item.module for item in formats}))


def checked_recordings(wildcards):
    return [
        [item.name, item.select(*ASSEMBLY_KEYS), item.calibrated_size]
        for item in checked_sequences()
    ]


def difference_from_metro(wildcards):
    """Why the errors need not be the published ones. It is None for another estimator."""
    if (config["estimates"]["pose"] or {}).get("format") != "metro":
        return None
    frames = dataset.variants[""].frames
    return compare_with_test_set(config["human36m"], frames, len(dataset.sequences))


def finished_check(wildcards):
    """The input of the tables. There is none if the check would have to wait for MediaPipe."""
    if not config["human36m"]:
        return []
    require_human36m()
    return [] if dataset.variants[""].estimates.run_tracker else CHECK[0]
