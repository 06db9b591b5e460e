"""Names of Human3.6M's recordings. The action `"Walking 1"` belongs to the activity `"Walking"`."""

from pathlib import Path

from flowpose.errors import check

# The ids, in the order of VideoPose3D's files.
CAMERAS = ("54138969", "55011271", "58860488", "60457274")

# The 15 activities in published tables, with VideoPose3D's names.
ACTIVITIES = (
    *("Directions", "Discussion", "Eating", "Greeting", "Phoning", "Photo", "Posing", "Purchases"),
    *("Sitting", "SittingDown", "Smoking", "Waiting", "WalkDog", "Walking", "WalkTogether"),
)
# Other names of activities in the files of some subjects.
_OTHER_NAMES = {"TakingPhoto": "Photo", "WalkingDog": "WalkDog"}

# Known errors of recordings, by subject and action. VideoPose3D leaves out that of S11
# (docs/paper.md, B17). The shifted labels of S9 are well known among users of the data set.
_SHIFTED = (
    "the labels are known to be some 200 mm off along the world's x axis: errors relative to the "
    "hips do not notice, but in the image the joints are elsewhere"
)
UNLABELLED_RECORDINGS = {("S11", "Directions"): "its labels are left out, as one of its videos is damaged"}
SHIFTED_RECORDINGS = {("S9", action): _SHIFTED for action in ("Greeting", "SittingDown 1", "Waiting 1")}

# Folders with a subject's 3D positions, in the original data set and in the archive of Martinez et
# al., and the types of these files.
RAW_FOLDERS = ("MyPoseFeatures/D3_Positions", "MyPoses/3D_positions", ".")
RAW_SUFFIXES = (".cdf", ".cdf.mat", ".h5")


def canonical_action(name: str) -> str:
    """An action's name as the labels have it: `"WalkingDog 1"` is `"WalkDog 1"`."""
    for other, usual in _OTHER_NAMES.items():
        name = name.replace(other, usual)
    return name


def get_activity(action: str) -> str:
    """The activity of an action: `"Photo"` for `"TakingPhoto 1"`. InputError if there is none."""
    activity = canonical_action(action).split(" ", 1)[0]
    problem = f"expected one of {', '.join(ACTIVITIES)}, with or without a number"
    check(activity in ACTIVITIES, f"action {action}", problem)
    return activity


def split_video_name(video: Path | str) -> tuple[str, str]:
    """Action and camera of a video like `TakingPhoto 1.60457274.mp4`; or an InputError."""
    action, _, camera = Path(video).stem.rpartition(".")
    expected = f"a name like 'Walking 1.{CAMERAS[-1]}.mp4', with one of the cameras"
    check(action and camera in CAMERAS, video, f"expected {expected} {', '.join(CAMERAS)}")
    return canonical_action(action), camera
