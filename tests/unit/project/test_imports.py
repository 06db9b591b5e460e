"""Which modules scripts import."""

import subprocess
import sys
from pathlib import Path

import pytest

SCRIPTS = Path(__file__).parents[3] / "workflow" / "scripts"


@pytest.mark.slow
def test_planning_needs_only_what_comes_with_snakemake():
    """With --sdm conda, the packages of the jobs are not installed beside Snakemake."""
    modules = ", ".join(f"planning.{path.stem}" for path in SCRIPTS.glob("planning/[!_]*.py"))
    modules += ", running.start_of_run, running.end_of_run, running.records"
    # An import of a module that is None fails.
    blocked = ["numpy", "pandas", "h5py", "PIL", "cv2", "torch", "jaxtyping", "tqdm", "filelock"]
    blocked += ["av", "scipy"]
    code = f"import sys; sys.modules |= dict.fromkeys({blocked}); import {modules}"
    subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, check=True)


@pytest.mark.slow
def test_no_job_waits_for_what_takes_long_to_import_and_is_not_needed():
    """PyTorch takes seconds, parts of SciPy one, several times what the others take together."""
    modules = [
        *(
            "running.job",
            "flowpose.io.storage.frames_file",
            "flowpose.estimates",
            "flowpose.io.storage.truth_file",
        ),
        *(
            f"flowpose.estimates.sources.{name}"
            for name in ("keypoints", "metro_dcpose", "files", "poses")
        ),
        *("flowpose.labels.datasets.joint_labels", "flowpose.flow.flow_folder"),
        "flowpose.guided.refine_pose",
        # Who needs only poses can do without PyTorch: `make pose`.
        *("flowpose.estimates.tracking.find_people", "flowpose.estimates.assemble_estimates"),
        *("flowpose.flow.estimate_flow", "flowpose.guided.adapt_flow", "flowpose.flow.dis"),
        *(
            "flowpose.flow.networks.opening",
            "flowpose.api.video_flow",
            "flowpose.viz.overlay",
        ),
        # Nor does RAFT in int8 wait for PyTorch.
        *("flowpose.flow.networks.int8.cache", "flowpose.flow.networks.int8.estimator"),
        *("flowpose.evaluation.metrics.pose", "flowpose.evaluation.metrics.flow"),
        *("flowpose.evaluation.tables.csv_tables", "flowpose.evaluation.tables.text_tables"),
        "flowpose.viz.evaluation",
    ]
    slow = {"torch", "openvino", "scipy.signal", "scipy.stats"}
    code = f"import sys, {', '.join(modules)}; print({slow} & set(sys.modules))"
    done = subprocess.run(
        [sys.executable, "-c", code], cwd=SCRIPTS, capture_output=True, text=True, check=True
    )
    assert done.stdout == "set()\n"


@pytest.mark.slow
def test_an_export_does_not_wait_for_pandas():
    names = "bvh", "glb", "markers", "pose_formats"
    modules = ", ".join(f"flowpose.exports.{name}" for name in names)
    code = f"import sys, {modules}; assert 'pandas' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, check=True)
