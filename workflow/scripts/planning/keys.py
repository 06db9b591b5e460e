"""The key of each result: a hash of its settings, its code, and the keys of its inputs.

A result is current if its record has the key that the plan gives it. Nothing else decides that.
A user's file enters by its content. Folders, dates and the device do not enter at all, so results
stay current when they are copied to another machine.
"""

import hashlib
import json
import os
from collections.abc import Callable
from operator import attrgetter
from pathlib import Path
from typing import Any

from flowpose.errors import check
from flowpose.settings import DOWNLOADS
from flowpose.settings.merging import flatten
from flowpose.storage.provenance import locate_record, read_record
from planning.dataset import Dataset
from planning.given_files import describe_state, digest_file, recall_files
from planning.job import Job
from planning.network_code import digest_network

# These decide which jobs there are. A record has them only to say why a job's inputs are others.
_LAYOUT_KEYS = ("mode", "cycles", "flow.adaptation")


class Keys:
    """Computes the keys of a data set's jobs, each one once.

    Args:
        find_job: Gives the job that makes a file, or None for a user's file.
    """

    def __init__(self, dataset: Dataset, find_job: Callable[[str], Job | None]) -> None:
        self._dataset, self._find_job = dataset, find_job
        self._recipes: dict[Job, dict[str, Any]] = {}
        self._started: set[Job] = set()
        self._digests: dict[str, str] = {}
        self._networks: dict[str, dict[str, str]] = {}
        # What `describe_state` said when each file was hashed.
        self._states: dict[str, str] = {}

    def key(self, job: Job) -> str:
        """Get the key of a job's results."""
        return self.recipe(job)["key"]

    def recipe(self, job: Job) -> dict[str, Any]:
        """Get a job's key, with all that it is computed from.

        Returns:
            `key` is the hash of `settings`, `options`, `code_digest` and `inputs`. The rest is for
            messages: the digests of the files in `code` and `network`, the user's `files`, and the
            `layout`.

        Raises:
            InputError: The config names a result as one of its own inputs.
        """
        job = job.same_as or job
        if job not in self._recipes:
            remedy = "use a copy of it in the config"
            check(job not in self._started, job.outputs[0], "it would be its own input", remedy)
            self._started.add(job)
            self._recipes[job] = self._make_recipe(job)
            self._started.remove(job)
        return self._recipes[job]

    def refresh(self, job: Job) -> None:
        """Compute the keys anew if one of a job's files has changed since it was hashed.

        That happens during a run: a file is downloaded, or made by a user's rule, or edited.
        """
        paths = [*job.files.values(), *self.digest_network(job), self.locate_notes(job)]
        known = (path for path in paths if path in self._states)
        if any(describe_state(path) != self._states[path] for path in known):
            for computed in (self._recipes, self._digests, self._networks, self._states):
                computed.clear()

    def digest_network(self, job: Job) -> dict[str, str]:
        """Hash each Python file of the user's network, if a job runs one."""
        if (file := job.network_file) and file not in self._networks:
            self._networks[file] = digest_network(file, notes := self.locate_notes(job))
            self._states |= {path: describe_state(path) for path in (*self._networks[file], notes)}
        return self._networks.get(file, {})

    def locate_notes(self, job: Job) -> str:
        """Locate the folder in which a job notes further files of its network."""
        return f"{self._dataset.folder}/.records/files of {Path(job.network_file).name}"

    def _make_recipe(self, job: Job) -> dict[str, Any]:
        inputs, files = {}, {}
        for role, path in job.files.items():
            if maker := self._find_job(path):
                # A job may have several outputs.
                inputs[role] = f"{self.key(maker)}/{maker.outputs.index(os.path.normpath(path))}"
            else:
                files[role] = self._name_file(path)
                inputs[role] = self._digest_file(path)
        code = job.code | (network := self.digest_network(job))
        digests = sorted((name.rpartition("/")[2], code[name]) for name in code if code[name])
        recipe = {
            "settings": _list_settings(job),
            "options": dict(flatten(job.options)),
            "code_digest": compute_key(digests)[:12],
            "inputs": inputs,
        }
        names = _LAYOUT_KEYS if job.sequence else ()
        layout = {name: attrgetter(name)(job.sequence.settings) for name in names}
        remarks = {"code": job.code, "network": network, "files": files, "layout": layout}
        return recipe | remarks | {"key": compute_key(recipe)}

    def _digest_file(self, path: str) -> str:
        """Hash a user's file. If it was deleted after its use, the records know its hash."""
        if path not in self._digests:
            self._states[path], name = describe_state(path), self._name_file(path)
            if Path(path).exists() and not self.is_old_download(path):
                digest = digest_file(path)
            else:
                digest = recall_files(self._dataset.folder).get(name)
            self._digests[path] = digest or f"missing: {name}"
        return self._digests[path]

    def _name_file(self, path: str) -> str:
        """Name a user's file. A download from another source is another file."""
        key = self.download_key(path)
        return f"{path} (download {key[:6]})" if key else path

    def download_key(self, path: str) -> str | None:
        """Get the key of the download that a file is from. Only its source counts, and no code."""
        package = path.removeprefix(f"{DOWNLOADS}/").partition("/")[0]
        download = self._dataset.config["downloads"].get(package)
        return compute_key(download) if download and path.startswith(f"{DOWNLOADS}/") else None

    def is_old_download(self, path: str) -> bool:
        """Tell whether a file was downloaded from another source than the config has now."""
        key = self.download_key(path)
        record = key and read_record(locate_record(path))
        return bool(record) and record.key != key


def compute_key(value: Any) -> str:
    """Hash anything that JSON can write, as 32 hexadecimal digits."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:32]


def _list_settings(job: Job) -> dict[str, Any]:
    """List a job's settings without paths. The contents of these files enter as inputs or code."""
    settings = dict(flatten(job.settings))
    settings.pop("flow.weights", None)
    if isinstance(settings.get("pose.network"), str):
        settings["pose.network"] = "a file"
    if job.flow:
        settings["flow.model"] = "folder" if job.flow.folder else Path(job.flow.model).name
    return settings
