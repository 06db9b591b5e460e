"""Read keypoints and poses from a file of any supported format.

This module calls the reader that `flowpose.formats` lists for a format. It also has the readers of
the HDF5 files that flowpose itself writes for its tracker and for a user's model.
"""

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
    """Read the configured files of 2D keypoints and of 3D poses, each with its format's reader.

    A file that is given for both is read only once.

    Args:
        sources: The config's entries under "keypoints", "pose" or both. Each has a `format` and the
            keys of that format, such as `{"format": "coco", "file": "walk.json"}`.
        header: The frames selected for processing, and the video's scene cuts.
        video: The video, or None. If it is given, the camera's motion is taken into account when
            the people in the keypoint file get their numbers (person 1, person 2 and so on).

    Returns:
        The people in each file, under the same keys as in `sources`. The format `none` gives no
        entry.

    Raises:
        InputError: A file is missing, is not of its format, lacks the needed 2D or 3D joints, or
            does not fit the video.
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
            problem = f"the file has no joints_{points.shape[2]}d, so it cannot give the {kind}"
            remedy = f"set {kind} to a file with {points.shape[2]}D joints"
            check(is_finite(points).any() or not len(people.frames), people.source, problem, remedy)
            found[kind] = people
    return found


def read_tracks(file: File, timeline: Timeline) -> People:
    """Read the people that flowpose's tracker saved as `people.h5` in an earlier run.

    Args:
        file: The HDF5 file.
        timeline: The video from which the file must have been made.

    Returns:
        The keypoints and the poses of all tracked people, with the tracker's numbers.

    Raises:
        InputError: The file is missing or damaged, or was made from another video.
    """
    return replace(_read_own(file, "tracks", timeline)["tracks"], source=str(file))


def read_model_poses(file: File, timeline: Timeline, axes: PoseAxes | None = None) -> People:
    """Read the 3D poses of a user's model, saved as `models/<name>.h5` in an earlier run.

    Args:
        file: The HDF5 file.
        timeline: The video from which the file must have been made, and the selected frames.
        axes: The axes of the poses: "camera", "crop" or "world". None keeps the stored axes.

    Returns:
        The poses of all people, numbered from 1.

    Raises:
        InputError: The file is missing or damaged, has no poses, or was made from another video.
    """
    return select_output(_read_own(file, "pose", timeline), "pose", timeline.header, axes)


def read_model_keypoints(file: File, timeline: Timeline) -> People:
    """Read the 2D keypoints of a user's model, saved as `models/<name>.h5` in an earlier run.

    Args:
        file: The HDF5 file.
        timeline: The video from which the file must have been made, and the selected frames.

    Returns:
        The keypoints of all people, numbered from 1.

    Raises:
        InputError: The file is missing or damaged, has no keypoints, or was made from another
            video.
    """
    return select_output(_read_own(file, "keypoints", timeline), "keypoints", timeline.header)


def _read_own(file: File, name: str, timeline: Timeline) -> dict[str, People]:
    """Read the saved keypoints and poses of all people from an HDF5 file that flowpose has written.

    The result has one entry per HDF5 group. The group `name` ("tracks", "pose" or "keypoints") must
    exist. The file must also have been made from the video that `timeline` describes. This is
    checked by the number of frames, the image size and a fingerprint of the video's content.
    """
    groups, video = read_groups(file, name), timeline.header.video
    check_row_count(str(file), groups[name].header.video.n_frames, video.n_frames)
    problem = "the file was made from a video of another size"
    check(groups[name].header.video.size == video.size, file, problem, "use this video's own file")
    timeline.check_fingerprint(file, groups[name].header.video.fingerprint)
    return groups


def select_output(
    outputs: Mapping[str, People], kind: str, header: FramesHeader, axes: PoseAxes | None = None
) -> People:
    """Take the 3D poses or the 2D keypoints from the output of a user's pose model.

    Each detection is assigned to a person, numbered from 1. Detections that already have such
    numbers from flowpose's tracker keep them. This step is separate from running the model, so that
    the model need not run again if `header` or `axes` changes.

    Args:
        outputs: The model's raw detections under "pose", "keypoints" or both, from
            `run_pose_model`.
        kind: Which output to take: "pose" or "keypoints".
        header: The frames selected for processing.
        axes: The coordinate axes of the poses: "camera", "crop" (a virtual camera that points at
            the person) or "world". None keeps the axes stored in `outputs`.

    Returns:
        The detections with their person numbers. Empty detections are left out.
    """
    rows = replace(outputs[kind], axes=axes or outputs[kind].axes)
    if not rows.numbers.all():
        rows = number_people(rows, header, outputs.get("keypoints"))
    return drop_empty_rows(rows)
