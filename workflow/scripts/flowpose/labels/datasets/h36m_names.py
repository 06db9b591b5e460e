"""Human3.6M's cameras and their intrinsics, its activities and files, and its faulty recordings.

An action is one take of an activity: the action "Walking 1" belongs to the activity "Walking".
Snakemake imports this module while it plans the jobs, so it must not import third-party packages.
"""

from pathlib import Path

from flowpose.errors import Message, check

# The camera ids, in the order of VideoPose3D's files.
CAMERAS = ("54138969", "55011271", "58860488", "60457274")

# The 15 activities in published tables, with VideoPose3D's names.
ACTIVITIES = (
    "Directions",
    "Discussion",
    "Eating",
    "Greeting",
    "Phoning",
    "Photo",
    "Posing",
    "Purchases",
    "Sitting",
    "SittingDown",
    "Smoking",
    "Waiting",
    "WalkDog",
    "Walking",
    "WalkTogether",
)
# The files of some subjects use other names for two activities.
_ACTIVITY_ALIASES = {"TakingPhoto": "Photo", "WalkingDog": "WalkDog"}

# Faulty recordings by subject and action, each with a message for the user.
# VideoPose3D leaves this one out (docs/reference/authors-code.md, B17).
UNLABELLED_RECORDINGS: dict[tuple[str, str], Message] = {
    ("S11", "Directions"): "VideoPose3D's label files lack it, as one of its videos is damaged"
}
# By subject, action and camera.
DAMAGED_VIDEOS = {("S11", "Directions", "54138969")}
# The shifted labels of S9 are well known among users of the dataset.
_SHIFT_WARNING: Message = (
    "the labels are known to be some 200 mm off along the world's x axis: root-relative errors "
    "are unaffected, but the projected joints are displaced"
)
SHIFTED_RECORDINGS = {
    ("S9", action): _SHIFT_WARNING for action in ("Greeting", "SittingDown 1", "Waiting 1")
}

# Where a subject's 3D positions are: in the original dataset, in the archive of Martinez et al.,
# or directly in the given folder.
RAW_FOLDERS = ("MyPoseFeatures/D3_Positions", "MyPoses/3D_positions", ".")
# The original files, VideoPose3D's conversion, and that of Martinez et al., in order of preference.
RAW_SUFFIXES = (".cdf", ".cdf.mat", ".h5")
# For each camera: width and height of its videos, and fx, fy, cx, cy; all in px.
INTRINSICS = {
    "54138969": ((1000, 1002), (1145.0494, 1143.7811, 512.5415, 515.4515)),
    "55011271": ((1000, 1000), (1149.6757, 1147.5917, 508.84863, 508.0649)),
    "58860488": ((1000, 1000), (1149.1407, 1148.799, 519.81586, 501.40265)),
    "60457274": ((1000, 1002), (1145.5114, 1144.7739, 514.9682, 501.88202)),
}


def canonical_action(name: str) -> str:
    """Convert the name of a Human3.6M action to the spelling in VideoPose3D's label files.

    The files of some subjects spell two activities differently: "WalkingDog 1" becomes "WalkDog 1",
    and "TakingPhoto" becomes "Photo". All other names are returned unchanged.
    """
    for alias, canonical in _ACTIVITY_ALIASES.items():
        name = name.replace(alias, canonical)
    return name


def get_activity(action: str) -> str:
    """Return which of Human3.6M's 15 activities an action (one take of an activity) belongs to.

    Args:
        action: The name of the action. For example, "TakingPhoto 1" gives "Photo".

    Raises:
        InputError: Human3.6M has no such activity.
    """
    activity = canonical_action(action).split(" ", 1)[0]
    problem = f"expected one of {', '.join(ACTIVITIES)}, with or without a number"
    check(activity in ACTIVITIES, f"action {action}", problem)
    return activity


def split_video_name(video: Path | str) -> tuple[str, str]:
    """Parse the file name of a Human3.6M video into the action and the camera's ID.

    Args:
        video: The path of the video, such as `S9/Videos/TakingPhoto 1.60457274.mp4`.

    Returns:
        The action in VideoPose3D's spelling and the camera's ID, such as `("Photo 1", "60457274")`.

    Raises:
        InputError: The name is not of the form `<action>.<camera ID>.<suffix>`.
    """
    action, _, camera = Path(video).stem.rpartition(".")
    expected = f"a name like 'Walking 1.{CAMERAS[-1]}.mp4', with one of the cameras"
    check(action and camera in CAMERAS, video, f"expected {expected} {', '.join(CAMERAS)}")
    return canonical_action(action), camera
