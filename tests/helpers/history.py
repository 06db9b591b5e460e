"""A small project with a network of one convolution, and all that a user may do to it.

stand_ins.py says which of its stages are not the real ones.
"""

import hashlib
import os
import shutil
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path

import numpy as np
import pytest
import yaml
from code_edits import append_code, reword_sentences
from faulty_runs import Fault, Server, end_survivors
from filelock import FileLock
from stand_ins import prepare
from toy import N_FRAMES, ROOT, TABLE, WHOLE_FRAMES, Run, copy_sources, write_inputs, write_video

import flowpose
from flowpose.io.storage.stamps import Stamps

NETWORK = """
import json
import os
import sys

import numpy as np
import torch

sys.path.append("core")
from factor import FACTOR

# The config lists this file.
SHIFT = json.load(open("shift.json"))
# Only this line names the first file, and the second file gets new content in each job.
SHIFT += np.loadtxt("offset.txt").item()
np.save("pid.npy", os.getpid())
# Nothing tracks these files, so their edits need a forced run.
GAIN = json.load(open("gain.json"))
FROZEN = json.load(open("frozen.json"))


class Network(torch.nn.Conv2d):
    def forward(self, images, next_images):
        return GAIN * FACTOR * super().forward(next_images - images) + SHIFT


def build():
    network = Network(3, 2, 3, padding=1)
    network.bias.requires_grad = not FROZEN
    return network
"""
MODULE = """
module flowpose:
    snakefile: "{home}/workflow/Snakefile"
    config: config

use rule * from flowpose as flowpose_*
"""
SHIFTED_READER = """
from dataclasses import replace

def make_people(*arguments, original=make_people, **arrays):
    people = original(*arguments, **arrays)
    return people if people.joints_2d is None else replace(people, joints_2d=people.joints_2d + 1)
"""
DARKER_FRAMES = """
decode = FrameExtraction.decode
FrameExtraction.decode = lambda self: (frame // 2 for frame in decode(self))
"""
DOUBLED_TARGET = "draw_target = lambda *given, f=draw_target, **named: 2 * f(*given, **named)"
SLOWER_FILTER = "smooth_pose = lambda pose, time, *rest, f=smooth_pose: f(pose, 3 * time, *rest)"
# The switches that edit flowpose, with the module and the edit.
EDITS = {
    "training code": ("paper/supervision", partial(append_code, code=DOUBLED_TARGET)),
    "training message": ("paper/finetune", reword_sentences),
    "harmless training code": ("paper/finetune", append_code),
    "frames code": ("frames/cropped_frames", partial(append_code, code=DARKER_FRAMES)),
    "reader code": ("estimates/sources/conversion", partial(append_code, code=SHIFTED_READER)),
    "filter code": ("evaluation/baselines/filter_pose", partial(append_code, code=SLOWER_FILTER)),
}
INITIAL_FLOW = "results/a/right/flows/own/flow_0.h5"
WEIGHTS = "results/a/right/paper/toy.own.fast/weights_1.pt"


def make_methods(on: Callable[[str], bool]) -> list[dict]:
    paper = {"algorithm": "paper", "flow": "own", "cycles": 1 + on("cycles")}
    guided = {
        "algorithm": "guided",
        "flow": "own",
        "crop_flow": "dis" if on("crop flow") else "none",
    }
    guided["refinement"] = "close" if on("other part") else "guided"
    smooth = {"algorithm": "filter", "name": "smooth" if on("name") else "filter"}
    methods = [paper, smooth] if on("removed method") else [paper, smooth, guided]
    if on("added method"):
        methods.append(paper | {"refinement": "paper-without-flow", "cycles": 1})
    return [method | {"estimator": "toy"} for method in methods[:: -1 if on("order") else 1]]


def make_config(on: Callable[[str], bool]) -> dict:
    """Make the config of the dataset `a`. `on` says whether a switch is on."""
    sequences = {
        name: {
            "video": f"inputs/{name}.avi",
            "estimators": {"toy": {"file": f"inputs/{name}.npz", "camera": name}},
            "truth": {"file": "inputs/truth.npz", "camera": name},
        }
        for name in ("left", "right")
    }
    if on("frames"):
        sequences["right"]["frames"] = {"first": 1}
    if on("height"):
        sequences["left"]["height"] = 1.7
    if on("truth"):
        del sequences["left"]["truth"]
    return {
        "dataset": "a",
        "device": "auto" if on("device") else "cpu",
        # The toy's joints are random, and form no human body.
        "trust_inputs": True,
        "frames": {"first": 0, "step": 2, "count": 3, "width": 64},
        **WHOLE_FRAMES,
        "sequences": sequences,
        "exclude": ["left"] if on("exclude") else [],
        "flows": {"own": {"model": "network.py:build", "files": ["shift.json"]}},
        "finetunings": {"fast": {"epochs": 2 + on("epochs"), "learning_rate": 0.05}},
        "refinements": {
            "paper": {"steps": 5 + on("steps")},
            "guided": {"flow": "sparse" if on("sparse") else "dense"},
            "close": {"sigma_flow_m": 0.01},
        },
        "methods": make_methods(on),
    }


def make_second_config(first: dict) -> dict:
    """Make the config of the dataset `b`, which uses finetuned weights of `a`."""
    return {
        "dataset": "b",
        "trust_inputs": True,
        "device": "cpu",
        "frames": first["frames"],
        **WHOLE_FRAMES,
        "sequences": {"left": first["sequences"]["left"]},
        "flows": {"own": first["flows"]["own"] | {"weights": WEIGHTS}},
        "methods": [{"algorithm": "initial", "estimator": "toy", "flow": "own"}],
    }


def load_values(folder: Path) -> dict[tuple[str, ...], bytes | None]:
    """Read all that `load` offers of the dataset `a`, with None for what it refuses."""
    study, values = flowpose.load(folder / "results/a"), {}

    def add(read: Callable[[], object], *key: str) -> None:
        try:
            values[key] = np.asarray(read()).astype(str).tobytes()
        except flowpose.InputError:
            values[key] = None

    add(lambda: study.table.reset_index(), "", "table")
    for sequence, results in study.items():
        for name, result in results.items():
            row = name, sequence, result._scores
            add(lambda x=result: x.scores, *row, "scores")
            add(lambda x=result: x.pose.joints_3d, *row, "pose")
            add(lambda x=result: x.flows and x.flows[0][::16, ::16], *row, "flows")
            add(lambda x=result: np.ravel(x.losses), *row, "losses")
    return values


load_clean_values = cache(load_values)


def read_settings(folder: Path) -> dict[Path, bytes]:
    paths = (settings := folder / "results/a/.settings").rglob("*.json")
    return {path.relative_to(settings): path.read_bytes() for path in paths}


class Installation:
    """A copy of flowpose in `home`, and the process that runs it. It serves one history at a time.

    The folder `store` has the inputs and the clean runs. All workers share it.
    """

    def __init__(self, home: Path, store: Path) -> None:
        self.home, self.store, self.inputs = home, store, store / "inputs"
        copy_sources(home)
        self.server, self._edits = self._make_server(), frozenset()
        with FileLock(store / "inputs.lock"):
            if not self.inputs.exists():
                self._write_inputs()

    def edit(self, switches: frozenset[str]) -> None:
        """Make the edits of the code whose switches are on, and undo the others."""
        edits = switches & EDITS.keys()
        if edits == self._edits:
            return
        for module in {EDITS[name][0] for name in edits ^ self._edits}:
            path = Path(f"workflow/scripts/flowpose/{module}.py")
            shutil.copyfile(ROOT / path, self.home / path)
            for name in sorted(name for name in edits if EDITS[name][0] == module):
                EDITS[name][1](self.home / path)
        # The server would go on with the code that it has imported.
        self.server.shutdown()
        self.server, self._edits = self._make_server(), edits

    def _make_server(self) -> Server:
        return Server(partial(prepare, self.home / "workflow/scripts"))

    def _write_inputs(self) -> None:
        write_inputs(self.inputs)
        drift = np.arange(N_FRAMES)[:, None] * [1.0, 0.5]
        for seed, name in enumerate(("left.avi", "other.avi"), 1):
            write_video(self.inputs / name, drift, np.random.default_rng(seed))
        arrays = dict(np.load(self.inputs / "estimates.npz"))
        np.savez(self.inputs / "other.npz", **arrays | {"image_px": arrays["image_px"] * 1.05})


@dataclass
class History:
    """A project with two datasets. Each thing that can change is a switch with two positions.

    Attributes:
        folder: The working directory.
        switches: Those that are on.
        snakefile: A workflow of the user's, in place of flowpose's own.
        checkpoints: The names of all that there have been.
        states: The clean runs of all positions of the switches whose results the folder may have.
    """

    folder: Path
    installation: Installation
    switches: frozenset[str] = frozenset()
    snakefile: str | None = None
    checkpoints: frozenset[Path] = frozenset()
    states: frozenset[Path] = frozenset()

    @classmethod
    def finished(cls, folder: Path, installation: Installation, *switches: str) -> "History":
        """Make a project in which `a` is finished."""
        history = cls(folder, installation, frozenset(switches))
        shutil.copytree(history.run_clean(), folder)
        history.switch()
        history.check_trainings()
        return history

    def switch(self, *names: str) -> None:
        """Flip switches, and write the files that differ. A user's file keeps its date."""
        self.switches ^= set(names)
        self.installation.edit(self.switches)
        for name, text in self._list_files().items():
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists() or path.read_bytes() != text:
                path.write_bytes(text)
                os.utime(path, (1e9, 1e9))

    def use_as_module(self, rules: str = "") -> None:
        """From now on, run a workflow that has flowpose as a module, and these further rules."""
        home, self.snakefile = self.installation.home, "user.smk"
        shutil.copytree(home / "profiles", self.folder / "profiles")
        (self.folder / self.snakefile).write_text(MODULE.format(home=home) + rules)

    def run(self, *arguments: str, dataset: str = "a", fault: Fault | None = None) -> Run:
        """Ask for the table, unless the arguments begin with another target."""
        targets = [] if arguments and not arguments[0].startswith("-") else [TABLE]
        options = ["--snakefile", self.snakefile or str(self.installation.home / "Snakefile")]
        options += ["--cores", "1", "--configfile", f"{dataset}.yaml"]
        server = self.installation.server
        code, text = server.run([*targets, *arguments, *options], self.folder, fault)
        self.check_trainings()
        return Run(code == 0, text)

    def unlock(self) -> None:
        """Do what `snakemake --unlock` does."""
        shutil.rmtree(self.folder / ".snakemake" / "locks", ignore_errors=True)

    def fail(self, fault: Fault, *arguments: str) -> Run:
        """Run `a` with a fault, and unlock it. Only a job that starts may lose its old results."""
        # A survivor may replace or delete its results at any time.
        before = {} if any(self.folder.glob("*.survivor")) else self.read_results()
        (started := self.folder / "started.txt").write_text("")
        run = self.run(*arguments, fault=fault)
        self.unlock()
        for name in before.keys() - set(started.read_text().splitlines()):
            path = self.folder / name
            if "outdated" in Path(name).parts:
                continue
            # A run in which the fault did not strike moves outdated tables aside, unchanged. They
            # get a number there if the earlier ones may be the user's.
            is_moved = run.ok and not path.exists()
            places = path.parent.glob(f"outdated/{path.stem}*{path.suffix}") if is_moved else [path]
            assert before[name] in (x.read_bytes() for x in places if x.exists()), f"{name} is lost"
        return run

    def end_survivors(self) -> None:
        end_survivors(self.folder)

    def list_trainings(self) -> list[str]:
        """List a hash of the weights for each time that a training has taken its last step."""
        notes = self.folder / "trainings.txt"
        return notes.read_text().split() if notes.exists() else []

    def check_trainings(self) -> None:
        trainings = self.list_trainings()
        assert len(set(trainings)) == len(trainings), "a finished training was repeated"
        checkpoints = frozenset(self.folder.glob("results/checkpoints/*/[!.]*"))
        assert self.checkpoints <= checkpoints, "a checkpoint is lost"
        self.checkpoints = checkpoints

    def check_table(self, dataset: str = "a") -> Run:
        """One more run must give the tables of a clean run."""
        run = self.run(dataset=dataset)
        assert run.ok, f"the run has failed\n{run.text}"
        self.compare_tables(dataset)
        return run

    def compare_tables(self, dataset: str = "a") -> None:
        clean = self.run_clean(dataset)
        for table in (
            TABLE,
            "results/table.md",
            "results/sequences.csv",
            f"results/{dataset}/table.csv",
        ):
            found, expected = ((home / table).read_text() for home in (self.folder, clean))
            assert found == expected, f"{table} is stale\n{found}\n{expected}"

    def check_loaded(self) -> Counter:
        """Each value that `load` gives must be a clean run's. Count these, and the refused ones.

        Once a run has recorded all settings, that is the clean run of the present switches, unless
        a result is only of older code. Before that, `load` cannot know of the new config.
        """
        # A target can name a result of an excluded sequence.
        included = replace(self, switches=self.switches - {"exclude"})
        self.states |= {clean := self.run_clean(), included.run_clean()}
        is_recorded = read_settings(clean).items() <= read_settings(self.folder).items()
        study = self.folder / "results/a"
        names = (str(path.relative_to(study)) for path in study.rglob("[!.]*.h5"))
        for_load, for_runs = Stamps(study), Stamps(study, counts_code=True)
        has_older_code = any(for_runs.find_change(x) and not for_load.find_change(x) for x in names)
        earlier = [item for state in self.states for item in load_clean_values(state).items()]
        values = load_values(self.folder)
        for key, value in values.items():
            # An earlier state may have had another name for the same row.
            expected = [old for other, old in earlier if other[1:] == key[1:]]
            if is_recorded and not has_older_code:
                expected = [load_clean_values(clean).get(key)]
            assert value in [None, *expected], f"load gives a stale {key}"
        return Counter("refused value" if x is None else "loaded value" for x in values.values())

    def back_up(self) -> None:
        self.states |= {self.run_clean()}
        shutil.rmtree(self.folder / "backup", ignore_errors=True)
        shutil.copytree(self.folder / "results/a", self.folder / "backup/a")

    def list_backup(self) -> list[str]:
        """List the results in the backup, by their paths in the folder `results`."""
        paths = sorted((backup := self.folder / "backup").rglob("[!.]*"))
        return [str(x.relative_to(backup)) for x in paths if x.is_file() and "logs" not in x.parts]

    def restore(self, name: str) -> None:
        """Bring a file or a folder back from the backup in its old order, but with new dates."""
        source = self.folder / "backup" / name
        files = filter(Path.is_file, [source, *source.rglob("*")])
        for path in sorted(files, key=lambda path: path.stat().st_mtime_ns):
            if path.suffix != ".lock":
                target = self.folder / "results" / path.relative_to(self.folder / "backup")
                target.parent.mkdir(parents=True, exist_ok=True)
                target.unlink(missing_ok=True)
                shutil.copyfile(path, target)

    def planned(self, *arguments: str) -> dict[str, int]:
        """Count the jobs of each rule in a dry run, which must change no result."""
        dates, run = self.read_dates(), self.run(*arguments, "--dry-run")
        assert run.ok and self.read_dates() == dates, run.text
        return run.jobs()

    def read_results(self) -> dict[str, bytes]:
        """Read all results, without logs, settings and checkpoints."""
        return {
            str(path.relative_to(self.folder)): path.read_bytes()
            for path in sorted((self.folder / "results").rglob("[!.]*"))
            if path.suffix in (".h5", ".pt", ".csv", ".md", ".tex")
            and ".loss" not in path.suffixes
            and path.parent.parent.name != "checkpoints"
        }

    def read_dates(self) -> dict[Path, int]:
        """Read the date of each file among the results, also of the hidden ones."""
        paths = (self.folder / "results").rglob("*")
        return {path: path.stat().st_mtime_ns for path in paths if path.is_file()}

    def forget(self) -> None:
        """Delete Snakemake's own records, as a copy of the results with `rsync -a` does."""
        shutil.rmtree(self.folder / ".snakemake", ignore_errors=True)

    def mix_up_dates(self) -> None:
        """Do what a copy without the dates does."""
        self.forget()
        paths, now = sorted(self.read_dates()), time.time()
        for path, age in zip(paths, np.random.default_rng(0).random(len(paths)), strict=True):
            os.utime(path, (now - age, now - age))

    def run_clean(self, dataset: str = "a") -> Path:
        """Return a folder in which a dataset has run once with these switches, from nothing."""
        store = self.installation.store
        weights = (self.folder / WEIGHTS).read_bytes() if dataset == "b" else b""
        name = hashlib.sha256(str(sorted(self.switches)).encode() + weights).hexdigest()
        with FileLock(store / f"{name}.lock"):
            if not (store / name).exists():
                clean = History(Path(tempfile.mkdtemp(dir=store)), self.installation)
                clean.switch(*self.switches)
                if weights:
                    (clean.folder / WEIGHTS).parent.mkdir(parents=True)
                    (clean.folder / WEIGHTS).write_bytes(weights)
                run = clean.run(dataset=dataset)
                assert run.ok, run.text
                clean.folder.rename(store / name)
        return store / name

    def _list_files(self) -> dict[str, bytes]:
        on, inputs = self.switches.__contains__, self.installation.inputs
        sources = {
            "left.avi": "left.avi",
            "right.avi": "other.avi" if on("video") else "right.avi",
            "left.npz": "other.npz" if on("estimates") else "estimates.npz",
            "right.npz": "estimates.npz",
            "truth.npz": "truth.npz",
        }
        return {
            **{f"inputs/{name}": (inputs / file).read_bytes() for name, file in sources.items()},
            "a.yaml": yaml.safe_dump(make_config(on)).encode(),
            "b.yaml": yaml.safe_dump(make_second_config(make_config(on))).encode(),
            "network.py": NETWORK.encode(),
            "core/factor.py": b"FACTOR = 3" if on("network code") else b"FACTOR = 2",
            "shift.json": b"1" if on("listed file") else b"0",
            "offset.txt": b"0.5" if on("named file") else b"0",
            "gain.json": b"1.7" if on("gain") else b"1",
            "frozen.json": b"true" if on("frozen") else b"false",
        }


@pytest.fixture(scope="session")
def installation(tmp_path_factory, shared_folder) -> Iterator[Installation]:
    (store := shared_folder / "histories").mkdir(exist_ok=True)
    installation = Installation(tmp_path_factory.mktemp("home"), store)
    yield installation
    installation.server.shutdown()


@pytest.fixture
def history(tmp_path, installation) -> Iterator[History]:
    """A finished project with the sequence `right` alone."""
    history = History.finished(tmp_path / "history", installation, "exclude")
    yield history
    history.end_survivors()
