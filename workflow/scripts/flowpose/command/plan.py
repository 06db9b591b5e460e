"""Validate the settings of the command `flowpose`, and list the user's files.

The class `ExtractionPlan` checks the settings before any video is processed, so that a wrong one
fails at once.
"""

from collections.abc import Iterable
from pathlib import Path
from typing import Any

from flowpose.api.clip import load_mediapipe, locate_mediapipe
from flowpose.api.networks import check_device, check_weights, list_network_files, locate_file
from flowpose.api.poses import plan_poses
from flowpose.api.video_flow import parse_video_flow
from flowpose.command.stamps import list_inputs, list_results
from flowpose.errors import check
from flowpose.formats import FILE_KEYS, FOLDER_KEYS
from flowpose.io.storage.user_files import list_user_files
from flowpose.settings import ExtractionSettings
from flowpose.settings.video import unpack_detector

# The settings that may have no effect, each with the exports that would use it.
_EXPORTS_OF_KEY = {
    "flow": "flo, kitti or denseflow",
    "max_side": "flo, kitti or denseflow",
    "bound": "denseflow",
}


class ExtractionPlan:
    """The validated settings of a run of the `flowpose` command line, and the files they refer to.

    Everything that can be checked without opening a video is checked here, so that mistakes fail
    early.

    Args:
        keys: The settings that the user has given as command-line options or in the config file.

    Attributes:
        poses: The settings of the pose estimation.
        flow: The settings of the optical flow estimator.
        files: The files and folders that each input of the stamps names: for example, weights, the
            code of a model, and the estimates of another tool.
        single_files: The name of the input and the path, for each file in `files` or its folders.

    Raises:
        InputError: A setting is not valid or has no effect, or a file that it names is missing.
    """

    def __init__(self, keys: ExtractionSettings) -> None:
        self.poses, self.flow = plan_poses(keys), parse_video_flow(keys.flow, jobs=keys.jobs)
        check_device(keys.device, is_used=self.poses.uses_device or self.flow.is_network)
        given = keys.model_fields_set
        for key, exports in _EXPORTS_OF_KEY.items():
            has_effect = key in list_inputs(*list_results(keys))
            problem = f"no effect unless you export {exports}"
            check(has_effect or key not in given, key, problem, "remove this setting")

        network_files = list_network_files(self.flow)
        if not keys.trust_inputs:
            check_weights(self.flow, None, trust_inputs=False)
        self.files = {"flow": [*self.flow.files, *network_files]}
        self.single_files = [("flow", file) for file in network_files]
        detector, weights, files = unpack_detector(self.poses.video.detector)
        self._add("detector", detector, filter(None, [weights, *files]))
        if landmarks := self.poses.video.landmarks:
            self._add("landmarks", "", [landmarks])
            # Load the network now, so that a wrong file fails before any result is deleted.
            load_mediapipe(landmarks)
        lifter = self.poses.refinement.network
        self._add("refinement", "", [lifter] if isinstance(lifter, str) else [])
        for item in self.poses.estimator.models.values():
            self._add("models", item.model, filter(None, [item.weights, *item.files]))
        # A missing file that all videos need is a wrong setting, and not the fault of a video.
        shared = [source[key] for source, key in self._list_estimates()]
        list_user_files("estimator", "", [path for path in shared if "{sequence}" not in path])

    def list_missing_files(self, name: str) -> list[str]:
        """List the pose and keypoint files of the video with this name that do not exist."""
        paths = (source[key].replace("{sequence}", name) for source, key in self._list_estimates())
        return [path for path in dict.fromkeys(paths) if not Path(path).exists()]

    def add_clip_files(self, name: str) -> None:
        """Register the input files needed to process one video, so that changes can be detected.

        These are the weights of MediaPipe and of the flow network, and any files with poses or
        keypoints from another tool. Default weights are downloaded if they are needed and missing.

        Args:
            name: The video's name. It replaces the placeholder `{sequence}` in the paths of the
                pose and keypoint files.

        Raises:
            FlowposeError: A pose or keypoint file is missing, or the weights cannot be downloaded.
        """
        if self.poses.estimator.needs_tracks:
            self._add("detector", "", locate_mediapipe())
        self._add("flow", "", self.locate_flow_weights())
        for source, key in self._list_estimates():
            source[key] = source[key].replace("{sequence}", name)
            self._add("estimator", "", [source[key]])

    def locate_flow_weights(self) -> list[str]:
        """Return the path of the flow network's weights, downloading RAFT's default ones if needed.

        Returns:
            A list with the one path, or an empty list if the flow estimator needs no such file.

        Raises:
            FlowposeError: The download has failed.
        """
        return [str(locate_file(self.flow.weights_file))] if self.flow.weights_file else []

    def _list_estimates(self) -> list[tuple[dict[str, Any], str]]:
        """List the paths of another tool's files, each as its source's settings and its key."""
        sources = filter(None, (self.poses.estimator.pose, self.poses.estimator.keypoints))
        keys = *FILE_KEYS, *FOLDER_KEYS
        return [(source, key) for source in sources for key in filter(source.get, keys)]

    def _add(self, name: str, model: object, paths: Iterable[str]) -> None:
        """Check that the files of an input exist, and add them to `files`.

        Args:
            name: The name of the input, such as "detector".
            model: The name of the model that uses the files, or "". For a user's code, such as
                "my.py:build", the files of `list_user_files` are added.
            paths: Further files or folders, such as the model's weights.

        Raises:
            InputError: A file is missing, or `model` is not a string.
        """
        key = "estimator" if name == "models" else name
        problem = "a Python object cannot be checked for changes between runs"
        check(isinstance(model, str), key, problem, "give its name, such as my.py:build")
        files = list_user_files(key, str(model), paths := list(paths))
        # A folder is hashed as a whole, so only Python files and what they name need own paths.
        named = set(list_user_files(key, str(model), [])) - set(list_user_files(key, "", paths))
        own = paths + [file for file in files if file.endswith(".py") or file in named]
        self.files.setdefault(name, []).extend(own)
        self.single_files += [(name, file) for file in files]
