"""A rough estimate of how long a study takes, to print before its first job.

`cost` has upper limits for a cluster's requests. The constants here are typical times instead: the
seconds of one core of an AMD EPYC with AVX-512, from the jobs' logs in studies of real clips.
"""

from collections.abc import Collection, Iterator
from pathlib import Path
from statistics import mean

from flowpose.errors import format_count
from flowpose.paper.cycles import changes_network
from flowpose.paper.training.schedule import count_steps
from flowpose.settings import FlowSettings
from planning.cost import COSTS, Extent, guess_exact_finetuning, measure_frames, read_extent
from planning.dataset import Dataset
from planning.methods import Method
from planning.sequence import VideoSequence

# The start of a job, with the smaller jobs around it. Most of this is the import of PyTorch.
_JOB_S = 7
# The following times are for one pair of frames, or one step, at a million pixels.
_DIS_S = 0.3
# One iteration of RAFT in both directions. Its encoders take as long as some further iterations.
_ITERATION_S, _ENCODER_ITERATIONS, _DEFAULT_ITERATIONS = 0.7, 8, 20
_INT8_FRACTION = 0.5
# The fast mode works only in a box around the person.
_FAST_STEP_S, _CONTINUED_FLOW_S = 2.0, 1.2
# The guided method's crops have a limited size, so this is for a pair of any size.
_CROP_FLOW_S = 0.6
# Opening a video takes time, so a few of them stand for a large data set.
_MAX_MEASURED = 8


def describe_duration(
    dataset: Dataset, changed: Collection[str], *, cores: int | None, gpu: bool
) -> str:
    """Say roughly how long the flows and the trainings take that a study has yet to compute.

    Args:
        dataset: The videos and the methods.
        changed: The keys of the settings files that have changed since the last run.
        cores: The number of cores, or None on a cluster.
        gpu: Whether the networks run on a GPU.

    Returns:
        A sentence, or "" if nothing costly is left, or if no video can be opened yet.
    """
    # Only Snakemake knows what follows from a change, so all results are counted then.
    repeats = any(map(_may_repeat_flows, changed))
    pending = [item for item in dataset.sequences.values() if repeats or _is_pending(dataset, item)]
    sample = pending[:: len(pending) // _MAX_MEASURED + 1]
    times = []
    for sequence in sample:
        if extent := _measure(sequence, repeats):
            work = _list_work(dataset, sequence, extent, gpu)
            times.append(sum(work[path] for path in work if repeats or _is_new(path)))
    if not times:
        return ""
    seconds, bound = mean(times) * len(pending), "up to about" if repeats else "roughly"
    if gpu:
        return f"This takes {bound} {format_duration(seconds)} on one GPU."
    if cores is None:
        return f"This takes {bound} {format_duration(seconds)}, divided among the cluster's cores."
    return (
        f"This takes {bound} {format_duration(seconds / cores)} on {format_count(cores, 'core')}."
    )


def _may_repeat_flows(key: str) -> bool:
    """Tell whether a change of a settings file can outdate a flow or a training."""
    late = (
        "tables",
        "cycles",
        "custom",
        "results/",
        "code/tables/",
        "code/figures/",
        "code/exports/",
    )
    return not (key.startswith(late) or key.endswith(("method", "truth", "true_flow", "mask")))


def _is_new(path: str) -> bool:
    return not Path(path).exists()


def _is_pending(dataset: Dataset, sequence: VideoSequence) -> bool:
    """Tell whether the final flow of any method is missing in a sequence."""
    methods = (method for method in dataset.study.runs if method.has("flow"))
    return any(_is_new(dataset.study.locate(method, "flow", sequence.name)) for method in methods)


def _measure(sequence: VideoSequence, may_have_changed: bool) -> Extent | None:
    """Find the extent of a sequence's frames. The settings stand in for a future download."""
    if not may_have_changed and (extent := read_extent(f"{sequence.folder}/frames.h5")):
        return extent
    frames = sequence.settings.frames
    if _is_new(sequence.video) and frames.count and (side := frames.width or frames.max_side):
        return Extent(frames.count, (side, side))
    return measure_frames(sequence.video, sequence.settings)


def _list_work(
    dataset: Dataset, sequence: VideoSequence, extent: Extent, gpu: bool
) -> dict[str, float]:
    """Estimate the seconds of each flow and training of a sequence, by the path of its result."""
    methods = (method for method in dataset.study.by_id.values() if method.has("flow"))
    steps = (step for row in methods for step in _list_steps(dataset, row, sequence, extent, gpu))
    # Methods share their files, and the first method that needs a file is the one that makes it.
    return {path: _JOB_S + seconds for path, seconds in reversed(list(steps))}


def _list_steps(
    dataset: Dataset, method: Method, sequence: VideoSequence, extent: Extent, gpu: bool
) -> Iterator[tuple[str, float]]:
    """Yield the path and the seconds of a method's initial flow, last training and final flow."""
    study, flow = dataset.study, dataset.config.flows[method.parts["flow"]]
    mpx, path = extent.frame_px / 1e6, study.locate(method, "flow", sequence.name)
    flow_s = extent.n_pairs * _guess_pair(flow, mpx, gpu)
    yield study.locate(study.get_initial_estimate(method), "flow", sequence.name), flow_s
    if method.has("crop_flow"):
        yield path, extent.n_pairs * _CROP_FLOW_S
    if not method.has("finetuning"):
        return
    training = dataset.config.finetunings[method.parts["finetuning"]]
    n_steps = count_steps(training, extent.n_pairs)
    if gpu:
        training_s = n_steps * (COSTS["GPU training"].s + COSTS["GPU training"].s_per_mpx * mpx)
    elif training.mode == "exact":
        training_s = guess_exact_finetuning(training, extent)
    else:
        training_s, flow_s = n_steps * _FAST_STEP_S * mpx, extent.n_pairs * _CONTINUED_FLOW_S * mpx
    if changes_network(training):
        yield study.locate(method, "losses", sequence.name)[-1], training_s
    yield path, flow_s


def _guess_pair(flow: FlowSettings, mpx: float, gpu: bool) -> float:
    """Estimate the seconds of the initial flow of one pair of frames."""
    if not flow.is_network:
        return _DIS_S * mpx
    if gpu:
        return COSTS["GPU network"].s + COSTS["GPU network"].s_per_mpx * mpx
    iterations = _ENCODER_ITERATIONS + (flow.iterations or _DEFAULT_ITERATIONS)
    return iterations * _ITERATION_S * mpx * (_INT8_FRACTION if flow.precision == "int8" else 1)


def format_duration(seconds: float) -> str:
    """Write a duration as "40 s", "25 min", "3.5 h" or "4.2 days"."""
    for unit, unit_s, digits in ("days", 86400, 1), ("h", 3600, 1), ("min", 60, 0):
        if seconds >= 2 * unit_s:
            return f"{seconds / unit_s:.{digits}f} {unit}"
    return f"{seconds:.0f} s"
