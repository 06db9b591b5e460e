"""The workflow downloads the files that the config names, and each only once."""

import shutil
import zipfile

import pytest
from toy import CONFIG, Project, copy_sources, write_inputs
from toy_jobs import without_settings
from web import serving

from flowpose.io.storage.hashes import sha256

pytestmark = pytest.mark.slow

DOWNLOADS = "resources/downloads"
VIDEO = "Walking 1.60457274.avi"


def test_a_video_and_weights_are_fetched_once(tmp_path):
    project = Project(tmp_path / "project")
    copy_sources(project.folder)
    inputs = project.folder / "inputs"
    write_inputs(inputs)
    video, archive = tmp_path / VIDEO, tmp_path / "models.zip"
    shutil.move(inputs / VIDEO, video)
    with zipfile.ZipFile(archive, "w") as zipped:
        zipped.write(inputs / "raft.pth", "models/raft.pth")
    (inputs / "raft.pth").unlink()
    sequence = CONFIG["sequences"]["Walking 1"] | {"video": f"{DOWNLOADS}/clip/{VIDEO}"}
    flow = CONFIG["flows"]["small"] | {"weights": f"{DOWNLOADS}/raft/models/raft.pth"}
    config = CONFIG | {"sequences": {"Walking 1": sequence}, "flows": {"small": flow}}
    frames = "results/toy/Walking 1/frames.h5"
    with serving() as server:
        server.files = {f"/{file.name}": file.read_bytes() for file in (video, archive)}
        clip = {"url": server.url(f"/{VIDEO}")}
        raft = {"url": server.url("/models.zip"), "sha256": sha256(archive)}
        project.write_config(config | {"downloads": {"clip": clip, "raft": raft}})
        run = project.snakemake(target=frames)
        assert run.ok, run.text
        assert without_settings(run.jobs()) == {
            "fetch_download": 1,
            "unpack_download": 1,
            "extract_frames": 1,
        }
        run = project.snakemake(target="fetch")
        assert run.ok, run.text
        assert without_settings(run.jobs()) == {
            "fetch_download": 1,
            "unpack_download": 1,
            "fetch": 1,
        }
        # A new URL counts even if only the download is made again.
        clip["url"] += "?download=1"
        server.files[f"/{VIDEO}?download=1"] = video.read_bytes()
        project.write_config(config | {"downloads": {"clip": clip, "raft": raft}})
        run = project.snakemake(target="fetch")
        assert run.ok and run.jobs()["fetch_download"] == 1, run.text
        assert without_settings(project.planned(target=frames)) == {"extract_frames": 1}
        # Another video with the same name replaces it.
        other = (inputs / "right.avi").read_bytes()
        server.files[f"/new/{VIDEO}"] = other
        clip["url"] = server.url(f"/new/{VIDEO}")
        project.write_config(config | {"downloads": {"clip": clip, "raft": raft}})
        shutil.rmtree(project.folder / ".snakemake")
        run = project.snakemake(target=frames)
        assert run.ok and run.jobs()["extract_frames"] == 1, run.text
        assert project.planned(target=frames) == {}
        # A copy of the results is current without the downloads.
        shutil.copytree(
            project.folder, tmp_path / "copy", ignore=shutil.ignore_patterns("downloads")
        )
        assert Project(tmp_path / "copy").planned(target=frames) == {}
    assert (project.folder / DOWNLOADS / "clip" / VIDEO).read_bytes() == other
    assert (project.folder / DOWNLOADS / "raft" / "models" / "raft.pth").stat().st_size > 1_000_000


@pytest.mark.release
def test_a_new_archive_replaces_all_members_of_the_old_one(tmp_path):
    """The folder of keypoints is read whole."""
    project = Project(tmp_path / "project")
    copy_sources(project.folder)
    with serving() as server:
        for n, names in enumerate((("a.json", "b.json"), ("a.json",))):
            with zipfile.ZipFile(tmp_path / "new.zip", "w") as zipped:
                for name in names:
                    zipped.writestr(f"keypoints/{name}", "{}")
            server.files[f"/{n}/new.zip"] = (tmp_path / "new.zip").read_bytes()
            downloads = {"op": {"url": server.url(f"/{n}/new.zip")}}
            project.write_config(CONFIG | {"downloads": downloads})
            run = project.snakemake(target=f"{DOWNLOADS}/op/keypoints/FOLDER.sha256")
            assert run.ok, run.text
            found = sorted(path.name for path in (project.folder / DOWNLOADS).rglob("*.json"))
            assert [name for name in found if name in ("a.json", "b.json")] == list(names)
        # Downloaded again from the same address, where the file is another one by now.
        server.files["/1/new.zip"] = server.files["/0/new.zip"]
        shutil.rmtree(project.folder / DOWNLOADS / "op" / "fetched")
        run = project.snakemake(target=f"{DOWNLOADS}/op/fetched/VERIFIED.sha256")
        assert not run.ok and "have changed since the first download" in run.text, run.text
