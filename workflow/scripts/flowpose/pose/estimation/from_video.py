"""The first estimate of the pose in a video, for use without Snakemake."""

import re
from dataclasses import replace
from functools import cache, partial
from tempfile import TemporaryDirectory
from zipfile import ZipFile

import pooch
from tqdm import tqdm

from flowpose._utils.streams import LazyStream
from flowpose.arrays import File, Frame, Frames
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.io.download import fetch
from flowpose.io.readers.people import to_detections, to_joints
from flowpose.io.video.decoding import open_video
from flowpose.io.video.frame_selection import FrameSettings, select_frames
from flowpose.pose.assembly import assemble_estimates
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.people import find_people
from flowpose.pose.person_crop import choose_person_crop
from flowpose.types.clip import Clip

# The networks and the size of the frames are those that the workflow uses for own videos.
_PACKAGE = "mediapipe==0.10.21"
_PACKAGE_SHA256 = "956eb1ebc275c629e61b085b2cab89c3a5b9e93bad1bb107348d98dafb5a4bb5"
_DETECTOR = "mediapipe/modules/pose_detection/pose_detection.tflite"
_LANDMARK_NETWORK = "mediapipe/modules/pose_landmark/pose_landmark_full.tflite"
_MAX_SIDE_PX = 320
_THREADS = 2
_FOCAL_LENGTH = re.compile(r"(?=.*[1-9])\d+(\.\d+)? ?(mm|px)")


def estimate_pose(
    video: File,
    *,
    person: int = 1,
    rate: float = 30,
    start: float | None = None,
    end: float | None = None,
    focal_length: str | None = None,
) -> Clip:
    """Find a person in a video with MediaPipe. The first call downloads its networks.

    Args:
        video: A video file.
        person: 1 is the largest, 2 the next, and so on.
        rate: About how many frames are used per second.
        start: Only frames from this time on are used, s.
        end: Only frames before this time are used, s.
        focal_length: Such as "26 mm" or "1500 px". None is that of the file, or a typical one.

    Returns:
        The frames around the person, with the 3D pose, the 2D keypoints and the flow at these.

    Raises:
        InputError: An argument is not valid, or the video is missing, damaged, or has no such
            person.

    Examples:
        >>> clip = flowpose.estimate_pose(video, rate=10, end=0.5)
        >>> clip.keypoints.joints_2d.shape
        (5, 14, 2)
    """
    has_unit = focal_length is None or _FOCAL_LENGTH.fullmatch(str(focal_length))
    check(has_unit, f"focal_length: {focal_length}", 'expected a text such as "26 mm" or "1500 px"')
    check(rate > 0, f"rate: {rate}", "must be above 0")
    check(person in range(1, 1000), f"person: {person}", "must be a whole number from 1")
    for name, seconds in (("start", start), ("end", end)):
        check(seconds is None or seconds >= 0, f"{name}: {seconds}", "must be at least 0 s")

    settings = FrameSettings(rate=rate, start=start, end=end, max_side=_MAX_SIDE_PX)
    with TemporaryDirectory() as folder:
        people = find_people(video, _load_networks(folder), frames=settings, progress=tqdm)
    check(person in people.numbers, f"person: {person}", f"{video} has {people.numbers.max()}")
    track = people.select_person(person)
    detections, joints = to_detections(track, str(video)), to_joints(track, str(video))

    crop = partial(choose_person_crop, detections, max_side=_MAX_SIDE_PX)
    settings = replace(settings, frame_range=detections.frame_range)
    header = select_frames(video, people.header, settings, crop)
    if focal_length:
        header = replace(header, video=replace(header.video, focal_length=focal_length))
    pose, keypoints = assemble_estimates(
        joints, detections, header, PinholeCamera.from_header(header)
    )
    flow = track.select_flow(keypoints.detected_joints(), header)
    assert flow is not None  # The frames are those that were searched.
    return Clip(video, _decode_on_demand(video, header), header, pose, keypoints, flow)


def _decode_on_demand(video: File, header: FramesHeader) -> Frames:
    """Return frames that are decoded when the first of them is read. The pose needs none."""

    @cache
    def decode() -> list[Frame]:
        with open_video(video) as source:
            images = source.read_images(header.frame_range)
            # A copy, because a crop may be a view of the whole image.
            return [header.view.at(t).apply(image).copy() for t, (_, image) in enumerate(images)]

    return LazyStream(lambda t: decode()[t], range(len(header.index)))


def _load_networks(folder: str) -> MediaPipe:
    """Unpack MediaPipe's networks from the user's cache into a folder, and load them."""
    (package,) = fetch(pooch.os_cache("flowpose"), requirement=_PACKAGE, sha256=_PACKAGE_SHA256)
    with ZipFile(package) as archive:
        detector = archive.extract(_DETECTOR, folder)
        landmark_network = archive.extract(_LANDMARK_NETWORK, folder)
    return MediaPipe(detector, landmark_network, threads=_THREADS)
