"""If estimates are a folder, the workflow notices when its files are added, removed or changed."""

import json
import re
import shutil
from pathlib import Path

import numpy as np
import pytest
from toy import N_FRAMES, Project
from web import serving

from flowpose.estimates.sources.keypoints import BODY_25
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints

pytestmark = pytest.mark.slow

POSE = "results/toy/right/estimators/toy/pose_0.h5"
AGAIN = {"write_settings": 1, "assemble_estimates": 1}
FOLDER = "inputs/openpose"


def write_openpose(folder, pixels) -> None:
    """Write METRO_14 joints in the format of OpenPose, with a file for each frame."""
    folder.mkdir(parents=True)
    for t, joints in enumerate(pixels):
        named = dict(zip(METRO_14.joints, joints.tolist(), strict=True))
        flat = [x for name in BODY_25.joints for x in (*named.get(name, (0, 0)), name in named)]
        text = json.dumps({"people": [{"pose_keypoints_2d": [float(x) for x in flat]}]})
        (folder / f"right_{t:012}_keypoints.json").write_text(text)


@pytest.fixture(scope="module")
def with_folder(finished, tmp_path_factory) -> Project:
    """The finished toy project, in which one sequence has keypoints of OpenPose."""
    project = finished.copy(tmp_path_factory.mktemp("folder") / "project")
    pixels = np.load(project.folder / "inputs" / "estimates.npz")["image_px"][1]
    write_openpose(project.folder / FOLDER, convert_joints(pixels, MEDIAPIPE_33, METRO_14))
    pose = {"format": "mediapipe"} | project.config["sequences"]["right"]["estimators"]["toy"]
    keypoints = {"format": "openpose", "folder": FOLDER}
    project.set("sequences.right.estimators.toy", {"pose": pose, "keypoints": keypoints})
    run = project.snakemake(target=POSE)
    assert run.ok and run.jobs()["assemble_estimates"] == 1, run.text
    return project


@pytest.fixture
def project(with_folder, tmp_path) -> Project:
    return with_folder.copy(tmp_path / "project")


def json_of(project, frame):
    return project.folder / FOLDER / f"right_{frame:012}_keypoints.json"


def test_removed_added_and_changed_files_are_noticed(project):
    first, extra = json_of(project, 0), json_of(project, N_FRAMES)
    text = first.read_text()
    first.write_text(text.replace("1.0", "0.5"))
    assert project.planned(target=POSE) == AGAIN
    first.write_text(text)
    assert project.planned(target=POSE) == {}
    shutil.copy(first, extra)
    assert project.planned(target=POSE) == AGAIN
    extra.unlink()
    json_of(project, 3).unlink()
    run = project.snakemake(target=POSE)
    assert run.ok and run.jobs() == AGAIN, run.text


def test_a_deleted_folder_is_an_error(project):
    shutil.rmtree(project.folder / FOLDER)
    run = project.snakemake("--dry-run", target=POSE)
    assert not run.ok and f"keypoints.folder: {FOLDER}: " in run.text


@pytest.mark.release
@pytest.mark.parametrize("flat", [False, True])
def test_a_folder_is_fetched(project, flat):
    """The folder may be part of the archive, or its whole content."""
    root, base = (FOLDER, ".") if flat else ("inputs", "openpose")
    archive = shutil.make_archive(
        str(project.folder / "keypoints"), "zip", project.folder / root, base
    )
    downloaded = "resources/downloads/op" + ("" if flat else "/openpose")
    with serving() as server:
        server.files["/keypoints.zip"] = Path(archive).read_bytes()
        project.set("downloads.op.url", server.url("/keypoints.zip"))
        project.set("sequences.right.estimators.toy.keypoints.folder", downloaded)
        run = project.snakemake(target="fetch")
    assert run.ok and run.jobs()["unpack_download"] == 1, run.text
    assert len(list((project.folder / downloaded).glob("*.json"))) == N_FRAMES
    if flat:
        return
    assert project.snakemake(target=POSE).ok
    # If a downloaded file was deleted, there is an error that says what to do.
    gone = project.folder / downloaded / json_of(project, 3).name
    gone.unlink()
    run = project.snakemake("--forcerun", "assemble_estimates", target=POSE)
    assert not run.ok and re.search(f"{gone.name}: .*FOLDER.sha256", run.text)
    (gone.parent / "FOLDER.sha256").unlink()
    run = project.snakemake(target=POSE)
    assert run.ok and run.jobs() == {"unpack_download": 1, "assemble_estimates": 1}, run.text
    assert gone.exists()
