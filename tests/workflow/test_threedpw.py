"""config/3dpw.yaml runs on a miniature in the format of 3DPW."""

import mini_3dpw as mini
import numpy as np
import pytest
from toy import Project, copy_sources, use_spots

from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.frames_file import read_header
from flowpose.settings.parts import OWN_VIDEO_METHOD

pytestmark = pytest.mark.release

CONFIGS = ["config/3dpw.yaml", "config/toy.yaml"]
# The x and the side of each labelled person's spot. A bystander is larger than both.
COUPLE, BYSTANDER = [(380, 10), (60, 12)], (220, 14)
WITHOUT_RAFT = {"methods": [OWN_VIDEO_METHOD], "frames": {"max_side": 96}}
EXCLUDE = "exclude=[flat_guitar_01_0]"


@pytest.fixture(scope="module")
def couple(tmp_path_factory):
    """A video with two labelled people, and one whose labels are cut off."""
    project = Project(tmp_path_factory.mktemp("threedpw") / "project", CONFIGS)
    copy_sources(project.folder)
    use_spots(project)
    data = project.folder / "data" / "3dpw"
    mini.write_video(data, "downtown_arguing_00", COUPLE, [BYSTANDER])
    mini.write_video(data, "flat_guitar_01", COUPLE[:1], [])
    labels = data / "sequenceFiles" / "test" / "flat_guitar_01.pkl"
    labels.write_bytes(labels.read_bytes()[:5000])
    # The real dataset also has images without labels.
    (data / "imageFiles" / "downtown_cafe_01").mkdir()
    project.write_config(WITHOUT_RAFT)
    run = project.snakemake()
    rest = project.snakemake("--config", EXCLUDE)
    assert rest.ok, rest.text
    return project, run


def test_the_config_itself_adds_a_filter_and_raft_on_the_crops(couple):
    planned = Project(couple[0].folder, CONFIGS[0]).planned("--config", EXCLUDE)
    assert planned["filter_pose"] == planned["adapt_flow"] == 2
    assert planned["fetch_download"] == 1 and "find_people" not in planned


def test_each_labelled_person_is_a_sequence_and_a_video_is_searched_once(couple):
    project, run = couple
    assert run.jobs()["find_people"] == 2 and run.jobs()["refine_pose"] == 2, run.text
    table = project.read_table().set_index(["sequence", "method"]).sort_index()
    for name in ("downtown_arguing_00_0", "downtown_arguing_00_1"):
        initial = table.loc[name, "initial estimate"]
        assert (initial["n_frames"], initial["n_scored"]) == (40, 40 - len(mini.INVALID))
        # Another person would be hundreds of px away.
        assert initial["error_2d_px"] < 2
        assert initial["pa_mpjpe_mm"] < 1
    for person_id, (x, side) in enumerate(COUPLE):
        folder = project.folder / f"results/3dpw/downtown_arguing_00_{person_id}"
        header = read_header(folder / "estimators/mediapipe/pose_0.h5")
        assert header.video.intrinsics == (300, 301, 240, 120) and header.fps == pytest.approx(30)
        left, _, width, _ = header.crop.at(0).box
        assert left < x < left + width and width < 12 * side


def test_the_tables_say_which_joints_they_have_and_what_is_missing(couple):
    project, run = couple
    assert not run.ok and "flat_guitar_01.pkl: " in run.text
    assert f"'{EXCLUDE}'" in run.text
    for name in ("table.md", "3dpw/table.tex"):
        text = (project.folder / "results" / name).read_text()
        assert "flat_guitar_01_0" in text.partition("\n")[0]
        assert "SMPL" in text


def test_given_estimates_take_the_place_of_mediapipe(couple, tmp_path):
    project = couple[0].copy(tmp_path / "project")
    project.configfile = CONFIGS
    (project.folder / "mine").mkdir()
    for person_id, person in enumerate(COUPLE):
        joints = mini.make_joints(*person)
        pixels = ((joints / joints[..., 2:]) @ mini.INTRINSICS.T)[..., :2]
        joints[:, METRO_14.index["head"], 2] += 0.14
        path = project.folder / f"mine/downtown_arguing_00_{person_id}.npz"
        np.savez(path, joints=METRO_14.joints, joints_2d=pixels, joints_3d=joints)
    config = {"dataset": "mine", "threedpw": {"videos": ["downtown_arguing_00"]}, "follow": "mine"}
    config["estimators"] = {"mine": {"format": "npz", "file": "mine/{sequence}.npz"}}
    config["methods"] = [{"algorithm": "initial", "estimator": "mine"}]
    project.write_config(WITHOUT_RAFT | config)
    run = project.snakemake()
    assert run.ok and "find_people" not in run.jobs(), run.text
    table = project.read_table()
    assert table["mpjpe_mm"].tolist() == pytest.approx([10] * 2, abs=0.1)
