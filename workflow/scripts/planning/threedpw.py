"""List the videos of the 3DPW data set for evaluation, once for each labelled person in them."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check

# A note for the captions of the result tables.
ABOUT_JOINTS = (
    "The ground truth is 14 joints of the SMPL skeleton. Published results on 3DPW regress other "
    "joints from SMPL's mesh, so they cannot be compared with these errors."
)


def threedpw_sequences(threedpw: Mapping[str, Any], *, results: str) -> dict[str, dict[str, Any]]:
    """List the input files for each labelled person in the selected videos of the data set 3DPW.

    Args:
        threedpw: The config section `threedpw`, with the folder, the split and the videos.
        results: The folder for the data set's results.

    Returns:
        A dictionary for each person, keyed by `<video name>_<person index>`. It has the path of the
        video, the camera intrinsics, and the files with the person's ground truth and tracked
        keypoints.

    Raises:
        InputError: The split has no label files, or none for a video that the config names.
    """
    # List the videos by their label files, because `imageFiles` has one folder without labels.
    folder = Path(threedpw["folder"], "sequenceFiles", threedpw["split"])
    files = {path.stem: path for path in sorted(folder.glob("[!.]*.pkl"))}
    remedy = "get 3DPW from virtualhumans.mpi-inf.mpg.de/3DPW, and unzip it in threedpw.folder"
    problem = f"no .pkl files in this folder; the working directory is {Path.cwd()}"
    check(files, f"threedpw: {folder}", problem, remedy)
    unknown = [name for name in threedpw["videos"] or () if name not in files]
    problem = f"{folder} has no {', '.join(unknown)}; available: {', '.join(files)}"
    check(not unknown, "threedpw.videos", problem, "correct the name, or set threedpw.split")

    sequences = {}
    for video in threedpw["videos"] or files:
        n_people, intrinsics = _read_outline(files[video])
        for person_id in range(n_people):
            name, labels = f"{video}_{person_id}", str(files[video])
            # The tracker runs once per video, as a job of the video's first sequence.
            tracks = {"format": "people_3dpw", "file": f"{results}/{video}_0/people.h5"}
            sequences[name] = {
                "video": str(Path(threedpw["folder"], "imageFiles", video)),
                "intrinsics": intrinsics,
                "placeholders": {"action": video, "subject": str(person_id)},
                "tracks": tracks | {"labels": labels, "person_id": person_id},
                "truth": {"format": "3dpw", "file": labels, "person_id": person_id},
            }
    return sequences


def _read_outline(labels: Path) -> tuple[int, tuple[float, ...] | None]:
    """Read the number of people and the camera intrinsics (px) from a label file of 3DPW.

    For a damaged file, (1, None) is returned instead of raising an error, so that the other videos
    can still be processed.
    """
    try:
        from flowpose.labels.datasets.threedpw import read_recording
    except ModuleNotFoundError as error:
        problem = f"Snakemake needs the package {error.name} to list the people of 3DPW"
        remedy = "install flowpose and Snakemake in one environment, with flowpose's extra workflow"
        raise InputError(f"threedpw: {problem} ({remedy})") from error
    try:
        recording = read_recording(labels)
    except InputError:
        # The jobs of this sequence will fail with the same message, and the others go on.
        return 1, None
    return len(recording.joints_3d), recording.intrinsics
