"""Read the people and the flow that the command `flowpose` has saved for one video."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.pose_result import VideoPoses
from flowpose.arrays import JointMask
from flowpose.command.clip_folder import read_video_path
from flowpose.doubts import Doubt, gather_doubts
from flowpose.errors import check, wrap_parse_errors
from flowpose.frames.video.file_names import list_images
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.joint_angles import ANGLES
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, METRO_14
from flowpose.io.npz import read_npz
from flowpose.io.storage import hdf5
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.people_file import read_people
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, Stamp
from flowpose.io.storage.versions import upgrade_pose_export, upgrade_video
from flowpose.loading.stored import StoredVideo, open_flow_results, stream_file
from flowpose.people.person import Person
from flowpose.settings import VideoSettings
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.pose import CameraEstimate, EstimateTraits, Keypoints, Pose

# The files that describe the video and the run's settings. A folder need not have any of them.
_DESCRIBING = "tracks.h5", "model.h5", "flow.h5"


def is_video_folder(folder: Path) -> bool:
    """Tell whether the command `flowpose` has written the results of one video into a folder."""
    return (folder / "shots.csv").is_file() or (folder / HIDDEN / "video").is_file()


class SavedPoses(VideoPoses):
    """The people in the command's folder for a video, as `video_poses` has returned them.

    Attributes:
        flows: The flow of the whole video, or None if the folder has no flow.h5.

    Raises:
        InputError: The folder has no poses yet, or a file is damaged.
    """

    def __init__(self, folder: Path) -> None:
        entries = ResultFolder(folder).entries
        files = {int(file.parent.name): file for file in folder.glob("people/[0-9]*/pose.npz")}
        if "poses" in entries:
            # A pose that the user has edited stays in the folder when it is outdated.
            names = (name for name in entries["poses"].files if name.endswith("/pose.npz"))
            files = {int(Path(name).parent.name): folder / name for name in names}
        stamp = entries["poses"].stamp if "poses" in entries else {}
        remedy = "wait for the command's run, or run the command again"
        # A copy of the folder may lack the hidden entries.
        check(stamp or (files and not entries), folder, "the poses are not finished yet", remedy)
        with wrap_parse_errors(folder / "shots.csv", "a table of shots", remedy):
            shots = pd.read_csv(folder / "shots.csv", index_col="shot")
            span = range(shots["first_frame"].min(), shots["last_frame"].max() + 1)
        arrays = {n: _read_arrays(files[n], stamp, n == min(files)) for n in sorted(files)}
        describing = next((folder / name for name in _DESCRIBING if (folder / name).exists()), None)
        video = _refer_to_video(folder, stamp, describing)
        whole = header = _make_header(video, shots, span, describing, list(arrays.values()))
        if used := [own["frame"] - span.start for own in arrays.values()]:
            # The frames from the first person's entry to the last exit.
            header = whole.select(
                range(min(map(min, used)), max(map(max, used)) + 1, used[0][1] - used[0][0])
            )
        people = {n: _SavedPerson(n, own, header.video) for n, own in arrays.items()}
        doubts = gather_doubts(*(Doubt(*d) for e in entries.values() for d in e.doubts))
        texts = [text for entry in entries.values() for text in entry.warnings]
        texts += [doubt.message for doubt in gather_doubts(*doubts, *people.values())]
        settings = VideoSettings(fps=video.fps, rotate=video.rotate)
        super().__init__(people, video, header, whole, settings, [*dict.fromkeys(texts)], doubts)
        self.flows = self._open_flows(folder / "flow.h5")

    def _open_flows(self, path: Path) -> OpticalFlow | None:
        """Open the flow of the whole video, if the folder has it."""
        if not path.exists():
            return None
        header = read_header(path)
        starts, ends, has_pose = header.index[:-1], header.index[1:], ~header.is_cut
        spans = [(starts >= item.frames[0]) & (ends <= item.frames[-1]) for item in self.values()]
        results = stream_file(path, open_flow_results)
        source = FlowSource(self.video, header, results, has_pose & np.any(spans, 0), is_whole=True)
        return OpticalFlow(replace(source, doubts=hdf5.read_doubts(path)))


def _make_header(
    source: StoredVideo,
    shots: pd.DataFrame,
    span: range,
    describing: Path | None,
    people: list[dict[str, Any]],
) -> FramesHeader:
    """Describe the video, and all its frames in `span`."""
    cuts = tuple(shots["first_frame"].tolist()[1:])
    pairs = [(own["frame"], own["time_s"]) for own in people]
    pairs += [(shots[f"{end}_frame"], shots[f"{end}_time_s"]) for end in ("first", "last")]
    known, first = np.unique(np.concatenate([frames for frames, _ in pairs]), return_index=True)
    times = np.concatenate([times for _, times in pairs])[first]
    index = np.array(span)
    if describing:
        video = read_header(describing).video
    else:
        size = tuple(people[0]["video_size_px"].tolist()) if people else (1, 1)
        names = tuple(image.name for image in list_images(Path(str(source.source))))
        fps = float(np.ptp(known) / np.ptp(times))
        video = VideoInfo(size, fps, len(names) or span.stop, filenames=names)
    crop = CropTransform((0, 0, *video.size))
    return FramesHeader(index, np.interp(index, known, times), video, crop).with_cuts(cuts)


def _read_arrays(path: Path, stamp: Stamp, is_first: bool) -> dict[str, Any]:
    """Read the arrays of a person's pose.npz, as the current format has them."""
    arrays, tracks = read_npz(path), path.parents[2] / "tracks.h5"

    def read_face() -> Float[np.ndarray, "T 5 3"] | None:
        if not tracks.exists():
            return None
        return read_people(tracks).select_person(int(path.parent.name)).find_face(arrays["frame"])

    return upgrade_pose_export(path, arrays, stamp, read_face, is_first)


def _refer_to_video(folder: Path, stamp: Stamp, describing: Path | None) -> StoredVideo:
    """Find out which video a folder's results are of, and how the run has read that video."""
    older = upgrade_video(folder / HIDDEN, list_images)
    path, digest = older or (Path(folder.name), stamp.get("video", ""))
    path = read_video_path(folder) or path
    if not describing:
        # A stamp has only hashes of these settings, without which the video would be misread.
        return StoredVideo(path, "" if stamp.keys() & {"fps", "rotate"} else digest, None, 0)
    with hdf5.open_file(describing) as h5:
        keys = json.loads(hdf5.read_text_attribute(h5, "parameters"))
    return StoredVideo(path, digest, keys["fps"], keys["rotate"])


class _SavedPerson(Person):
    """A person whose attributes are the arrays of a pose.npz, and not those of newer code."""

    def __init__(self, number: int, arrays: dict[str, Any], video: VideoInfo) -> None:
        self._arrays, details = arrays, json.loads(str(arrays["details"]))
        intrinsics = *arrays["focal_length_px"].tolist(), *arrays["principal_point_px"].tolist()
        video, crop = replace(video, intrinsics=intrinsics), CropTransform((0, 0, *video.size))
        header = FramesHeader(arrays["frame"], arrays["time_s"], video, crop)
        track = TrackInfo(
            number,
            ends_at_crossing=details["ends_at_crossing"],
            doubt=details["unsure_because"],
            scores=None if np.isnan(arrays["score"]).all() else arrays["score"],
            face=arrays.get("face"),
            tool_id=str(arrays["tool_id"]),
        )
        body, feet = np.split(arrays["joints_3d_after"], [len(METRO_14)], axis=1)
        root = body[:, HIPS].mean(1)
        travels = np.broadcast_to(arrays["path_unknown"], len(body))
        pose = Pose(
            body - root[:, None],
            root,
            arrays["joints_2d_after"][:, : len(METRO_14)],
            missing=tuple(np.flatnonzero(~arrays["estimated"]).tolist()),
            feet=feet - body[:, ANKLE_OF] if feet.size else None,
            confidence=arrays["confidence"],
            contact=arrays["contact"],
            camera_to_world=arrays["camera_to_world"],
            camera_estimate=CameraEstimate(arrays.get("camera_rotation"), travels=travels),
            has_given_height=not arrays["metres_guessed"],
            has_doubtful_slope=details["has_doubtful_slope"],
            doubts=tuple(Doubt(*doubt) for doubt in details["doubts"]),
        )
        initial = replace(pose, traits=EstimateTraits(needs_lifting=details["is_lifted"]))
        keypoints = Keypoints(pose.joints_2d, arrays["confidence"][:, : len(METRO_14)])
        super().__init__(InitialEstimate(header, initial, keypoints, track=track), pose)
        self.joints_camera, self.joints_2d = arrays["joints_3d_after"], arrays["joints_2d_after"]
        self.initial_joints_camera = arrays["joints_3d_before"]
        self.initial_joints_2d = arrays["joints_2d_before"]
        self.confidence, self.seen = arrays["confidence"], arrays["seen"]
        self.carried = arrays["carried"]

    @property
    def angle_error(self) -> Float[np.ndarray, "T J"]:
        """The stored expected error of the main angle at each joint, in degrees."""
        return np.asarray(self._arrays["angle_error_deg"])

    def find_uncertain_angles(self) -> dict[str, JointMask]:
        """Return the stored marks of the uncertain angles, by the kind of angle."""
        return {name: self._arrays[f"{name}_uncertain"] for name in ANGLES}
