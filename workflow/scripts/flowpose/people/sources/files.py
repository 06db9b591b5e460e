"""Reading the people in a file of any format, and in flowpose's own files."""

from collections.abc import Mapping
from dataclasses import replace

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.formats import FORMATS, PoseAxes, SourceKeys
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
from flowpose.io.conventions import check_row_count
from flowpose.io.storage.people_file import read_groups
from flowpose.io.video.image_array import VideoInput
from flowpose.people.sources.conversion import drop_empty_rows, number_people, renumber_with_video
from flowpose.people.sources.timeline import Timeline
from flowpose.types.people import People


def read_files(
    sources: Mapping[str, SourceKeys], header: FramesHeader, video: VideoInput | None = None
) -> dict[str, People]:
    """Read the "keypoints", the "pose" or both. A file that has both is read once.

    Args:
        sources: The `format` of each, with its other keys. The format `none` gives no result.
        header: The frames that are used. People are numbered within each of its shots.
        video: It shows who moves past the background, which counts for the people's numbers.

    Raises:
        InputError: A file is missing, is not of its format, or does not fit the video.
    """
    found, results = {}, {}
    for kind, source in sources.items():
        keys = dict(source)
        reader = FORMATS[kind][keys.pop("format")].load()
        if (call := (reader, str(source))) not in results:
            people = reader(timeline=Timeline(header, keys.pop("frames", None)), **keys)
            is_keypoints = people and source == sources.get("keypoints")
            results[call] = renumber_with_video(people, header, video) if is_keypoints else people
        if people := results[call]:
            points = people.joints_3d if kind == "pose" else people.joints_2d
            problem = (
                f"the file has no joints_{points.shape[2]}d, so it cannot be used as the {kind}"
            )
            check(is_finite(points).any() or not len(people.frames), people.source, problem)
            found[kind] = people
    return found


def read_tracks(file: File, timeline: Timeline) -> People:
    """Read the `people.h5` of an earlier run.

    Raises:
        InputError: The file is missing or damaged, or is of another video.
    """
    return replace(_read_own(file, "tracks", timeline)["tracks"], source=str(file))


def read_model_poses(file: File, timeline: Timeline, axes: PoseAxes | None = None) -> People:
    """Read the poses in `models/<name>.h5` of an earlier run."""
    return select_output(_read_own(file, "pose", timeline), "pose", timeline.header, axes)


def read_model_keypoints(file: File, timeline: Timeline) -> People:
    """Read the keypoints in `models/<name>.h5` of an earlier run."""
    return select_output(_read_own(file, "keypoints", timeline), "keypoints", timeline.header)


def _read_own(file: File, name: str, timeline: Timeline) -> dict[str, People]:
    """Read all groups of a file. It must have one with this name, and be of this video."""
    groups, video = read_groups(file, name), timeline.header.video
    check_row_count(str(file), groups[name].header.video.n_frames, video.n_frames)
    check(groups[name].header.video.size == video.size, file, "made from a video of another size")
    timeline.check_fingerprint(file, groups[name].header.video.fingerprint)
    return groups


def select_output(
    outputs: Mapping[str, People], kind: str, header: FramesHeader, axes: PoseAxes | None = None
) -> People:
    """Number the people of a model in some frames. In the tracker's boxes, they have its numbers.

    This is not done by `run_pose_model`, so that other frames or axes do not repeat a model.

    Args:
        outputs: The result of `run_pose_model`.
        kind: "pose" or "keypoints".
        axes: Those of the pose, if they are stated.
    """
    rows = replace(outputs[kind], axes=axes or outputs[kind].axes)
    if not rows.numbers.all():
        rows = number_people(rows, header, outputs.get("keypoints"))
    return drop_empty_rows(rows)
