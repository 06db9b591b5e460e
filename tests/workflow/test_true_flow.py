"""A dataset in which the true flow of one sequence is known, and that of the other is not."""

import re

import cv2
import numpy as np
import pytest
from toy import N_FRAMES, SIDE, STEP
from toy_jobs import TABLES, without_settings

from flowpose.io.storage.truth_file import read_truth

pytestmark = pytest.mark.slow

DENSE = ["epe_person_px", "epe_border_px", "epe_background_px", "epe_everywhere_px"]
PAIRS = N_FRAMES // STEP


@pytest.fixture(scope="module")
def project(finished, tmp_path_factory):
    """The toy project with a true flow of (3, -2) px everywhere, and a mask of the person."""
    project = finished.copy(tmp_path_factory.mktemp("dense") / "project")
    flow, persons = (project.folder / "inputs" / "dense" / name for name in ("flow", "person"))
    for folder in (flow, persons):
        folder.mkdir(parents=True)
    mask = np.zeros((SIDE, SIDE), np.uint8)
    mask[30:90, 50:70] = 255
    for t in range(PAIRS + 1):
        cv2.imwrite(str(persons / f"{t:03}.png"), mask)
    for t in range(PAIRS):
        field = np.full((SIDE, SIDE, 2), np.float32([3, -2]))
        cv2.writeOpticalFlow(str(flow / f"{t:03}.flo"), field)
    true_flow = {"folder": "inputs/dense/flow", "persons": "inputs/dense/person"}
    project.set("sequences.right.true_flow", true_flow)
    return project


def test_adding_a_true_flow_only_repeats_the_labels_and_the_scores(project):
    run = project.snakemake()
    jobs = {"assemble_true_flow": 1, "score_true_flow": 1, "score": 4, **TABLES}
    assert run.ok and without_settings(run.jobs()) == jobs | {"assemble_truth": 1}, run.text
    table = project.read_table().dropna(subset="flow").set_index("sequence")
    assert table.loc["Walking 1", DENSE].isna().all(axis=None)
    assert (table.loc["right", DENSE] > 0).all(axis=None)
    true = project.read_table().query("method == 'true flow'").squeeze()
    assert true["sequence"] == "right" and (true[DENSE] == 0).all() and np.isnan(true["mpjpe_mm"])
    motion = np.diff(read_truth(project.folder / "results/toy/right/truth.h5").joints_2d, axis=0)
    assert true["epe_px"] == pytest.approx(np.linalg.norm(motion - [3, -2], axis=-1).mean(), 1e-4)
    page = (project.folder / "results/table.md").read_text()
    # The toy's video moves by (3, -2) px in each pair.
    assert not re.search("inputs/dense/flow: .*does not fit the video", run.text)
    assert page.index("EPE on the person") < page.index("MPJPE") and "| true flow" in page
    share = 60 * 20 / SIDE**2
    for row in table.loc["right"].itertuples():
        everywhere = share * row.epe_person_px + (1 - share) * row.epe_background_px
        assert row.epe_everywhere_px == pytest.approx(everywhere, rel=1e-4)
    assert project.planned() == {}
    (project.folder / "inputs/dense/flow/999.flo").touch()
    # The filter has no flow.
    assert without_settings(project.planned()) == jobs | {"score": 3}
