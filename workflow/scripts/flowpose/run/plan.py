"""The checked settings of the command, and the digests of the code and of the user's files."""

from collections.abc import Iterable
from importlib.metadata import distributions
from pathlib import Path

import flowpose
from flowpose.api.clip import load_mediapipe, locate_mediapipe
from flowpose.api.networks import check_device, list_network_files, locate_file
from flowpose.api.poses import plan_poses
from flowpose.api.video_flow import parse_video_flow
from flowpose.errors import check
from flowpose.formats import FILE_KEYS, FOLDER_KEYS
from flowpose.io.storage.atomic import hash_named_files
from flowpose.io.storage.user_files import delete_bytecode, list_files_below, list_user_files
from flowpose.run.inputs import Digest, digest_value, list_used_inputs
from flowpose.settings import ExtractionSettings

_CODE = sorted(list_files_below(Path(flowpose.__file__).parent))
# These decode the video, find its cuts and its flow, and run MediaPipe.
_PACKAGES = ("av", "scenedetect-headless", "opencv-python-headless", "ai-edge-litert")
# Snakemake adds its own packages to a job's path. Only the first of each name is imported.
_VERSIONS = [next((item.version for item in distributions(name=n)), None) for n in _PACKAGES]
# These keys have an effect only with an export.
_EXPORTS_OF_KEY = {
    "flow": "flo, kitti or denseflow",
    "max_side": "flo, kitti or denseflow",
    "bound": "denseflow",
}


class Plan:
    """The settings, checked as far as that is possible without a video.

    Attributes:
        paths: The user's files, and the folders that the settings name.

    Raises:
        InputError: A setting is not valid or has no effect, or a network's file is missing.
    """

    def __init__(self, keys: ExtractionSettings) -> None:
        self.poses, self.flow = plan_poses(keys), parse_video_flow(keys.flow, jobs=keys.jobs)
        check_device(keys.device, is_used=self.poses.uses_device or self.flow.is_network)
        given = keys.model_fields_set
        for key, exports in _EXPORTS_OF_KEY.items():
            has_effect = key in list_used_inputs(keys)
            check(has_effect or key not in given, key, f"no effect unless you export {exports}")
        needs_flows = "rgb" in keys.exports and "denseflow" not in keys.exports
        check(not needs_flows, "exports", "rgb writes the frames for denseflow", "export both")
        has_lists = "mmaction" in keys.exports
        check(has_lists or not keys.labels, "labels", "no effect unless you export mmaction")

        self._files: dict[Digest, list[str]] = {"flow files": list_network_files(self.flow)}
        self.paths = [*self.flow.files, *self._files["flow files"]]
        detector, lifter = self.poses.video.detector, self.poses.refinement.network
        has_folder = isinstance(detector, str) and "/" in detector and Path(detector).is_dir()
        self._add("detector files", "detector", detector, [str(detector)] if has_folder else [])
        if landmarks := self.poses.video.landmarks:
            self._add("detector files", "landmarks", "", [landmarks])
            # A wrong file must not cost the earlier results.
            load_mediapipe(landmarks)
        self._add("lifter", "refinement", "", [lifter] if isinstance(lifter, str) else [])
        for item in self.poses.estimator.models.values():
            self._add("models", "estimator", item.model, filter(None, [item.weights, *item.files]))

    def add_clip_files(self, name: str) -> None:
        """Download the default weights, and find another tool's files for this `{sequence}`."""
        if self.poses.estimator.needs_tracks:
            self._add("detector files", "detector", "", locate_mediapipe())
        self._add("flow files", "flow", "", self.locate_flow_weights())
        for source in filter(None, (self.poses.estimator.pose, self.poses.estimator.keypoints)):
            for key in filter(source.get, (*FILE_KEYS, *FOLDER_KEYS)):
                source[key] = source[key].replace("{sequence}", name)
                self._add("estimates", "estimator", "", [source[key]])

    def locate_flow_weights(self) -> list[str]:
        """Find the file of the flow network, if it has one. RAFT's is downloaded."""
        return [str(locate_file(self.flow.weights_file))] if self.flow.weights_file else []

    def read_digests(self) -> dict[Digest, str]:
        """Hash the user's files. Python will compile their code anew."""
        delete_bytecode(self.paths)
        digests = {name: _digest_files(files) for name, files in self._files.items()}
        keys, estimator = self.poses.keys, self.poses.estimator
        if models := {kind: dict(item) for kind, item in estimator.models.items()}:
            chosen = estimator.has_boxes and [keys.people, keys.person]
            digests["models"] = digest_value([digests["models"], models, chosen])
        return digests

    def _add(self, digest: Digest, key: str, model: object, paths: Iterable[str]) -> None:
        problem = "a Python object cannot be checked for changes between runs"
        check(isinstance(model, str), key, problem, "give its name, such as my.py:build")
        files = list_user_files(key, str(model), paths := list(paths))
        self._files.setdefault(digest, []).extend(files)
        # A folder stands for its files.
        self.paths += paths + [file for file in files if file.endswith(".py")]


def read_version() -> str:
    """Name the installed code, with the weights of its own networks."""
    files = filter(Path.exists, _CODE)
    return f"{flowpose.__version__}+{digest_value([_digest_files(files), _VERSIONS])[:8]}"


def _digest_files(files: Iterable[Path | str]) -> str:
    """Hash the contents and the names of some files, as OpenPose's names number the frames."""
    paths = list(map(Path, files))
    return hash_named_files(paths) if paths else ""


# The version that runs. An update may replace its files later.
VERSION = read_version()
