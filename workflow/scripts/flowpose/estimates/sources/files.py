"""Read keypoints and poses from a file of any supported format.

This module calls the reader that `flowpose.formats` lists for a format. It also has the readers of
the HDF5 files that flowpose itself writes for its tracker and for a user's model.
"""

from collections.abc import Mapping
from dataclasses import replace

from flowpose.arrays import File
from flowpose.doubts import add_doubts, collect_doubts
from flowpose.errors import check
from flowpose.estimates.sources.conversion import (
    drop_empty_rows,
    number_people,
    renumber_with_video,
)
from flowpose.formats import FORMATS, PoseAxes, SourceKeys
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
from flowpose.io.joints.conventions import check_row_count
from flowpose.io.joints.timeline import Timeline
from flowpose.io.storage.people_file import read_groups
from flowpose.types.people import People


def read_files(
    sources: Mapping[str, SourceKeys], header: FramesHeader, video: VideoInput | None = None
) -> dict[str, People]:
    """Read the configured files of 2D keypoints and of 3D poses, each with its format's reader.

    A file that is given for both is read only once.

    Args:
        sources: The files to read, under the keys "keypoints", "pose" or both. An example is
            `{"keypoints": {"format": "coco", "file": "walk.json"}}`.
        header: The frames selected for processing, and the video's scene cuts.
        video: The video, or None. It is used to compensate for camera motion when the people in the
            keypoint file are given their IDs. Its name selects among the results of several videos.

    Returns:
        The people in each file, under the same keys as in `sources`. A source whose format is
        "none" is skipped.

    Raises:
        InputError: A file is missing, is not of its format, lacks the needed 2D or 3D joints, or
            does not fit the video.
    """
    found, results = {}, {}
    for kind, source in sources.items():
        keys = dict(source)
        reader = FORMATS[kind][keys.pop("format")].load()
        if (call := (reader, str(source))) not in results:
            timeline = Timeline(header, keys.pop("frames", None), str(video or ""))
            with collect_doubts() as doubts:
                people = reader(timeline=timeline, **keys)
                if people and source == sources.get("keypoints"):
                    people = renumber_with_video(people, header, video)
            results[call] = people and add_doubts(people, *doubts)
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
        timeline: The current video's frame count, image size and hash. They are used to check that
            the file was made from this video.

    Returns:
        The keypoints and the poses of all tracked people, with the IDs that the tracker gave them.

    Raises:
        InputError: The file is missing or damaged, or was made from another video.
    """
    return replace(_read_own(file, "tracks", timeline)["tracks"], source=str(file))


def read_model_poses(file: File, timeline: Timeline, axes: PoseAxes | None = None) -> People:
    """Read the 3D poses of a user's model, saved as `models/<name>.h5` in an earlier run.

    Args:
        file: The HDF5 file.
        timeline: A description of the current video, and of its frames that are selected for
            processing. The file must have been made from this video.
        axes: The coordinate system that the poses are in: "camera", "crop" (a virtual camera that
            points at the person) or "world". If None, the one stated in the file is assumed.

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
        timeline: A description of the current video, and of its frames that are selected for
            processing. The file must have been made from this video.

    Returns:
        The keypoints of all people, numbered from 1.

    Raises:
        InputError: The file is missing or damaged, has no keypoints, or was made from another
            video.
    """
    return select_output(_read_own(file, "keypoints", timeline), "keypoints", timeline.header)


def _read_own(file: File, name: str, timeline: Timeline) -> dict[str, People]:
    """Read the saved keypoints and poses of all people from an HDF5 file that flowpose has written.

    `name` is an HDF5 group that the file must have: "tracks", "pose" or "keypoints". The result has
    the content of all groups, by name.

    An InputError is raised if the file was made from another video than the one that `timeline`
    describes. The check compares the frame count, the image size and a hash of the video.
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

    Each detection gets a person ID, from 1. Detections that already have IDs from flowpose's
    tracker keep them.

    Args:
        outputs: The model's raw detections under "pose", "keypoints" or both, from
            `run_pose_model`.
        kind: Which output to take: "pose" or "keypoints".
        header: The frames selected for processing.
        axes: The coordinate system that the poses are in: "camera", "crop" (a virtual camera that
            points at the person) or "world". If None, the one stated in `outputs` is assumed.

    Returns:
        The detections with their person IDs. Empty detections are left out.
    """
    rows = replace(outputs[kind], axes=axes or outputs[kind].axes)
    if not rows.numbers.all():
        rows = number_people(rows, header, outputs.get("keypoints"))
    return drop_empty_rows(rows)
