"""Checkpoints that hold more than a network's weights, or have another format."""

import collections
import datetime
import enum
import gzip
import pickle
import re
import shutil
import subprocess
import sys
import zipfile

import h5py
import numpy as np
import pytest
import torch
from safetensors.torch import save_model
from torch import nn
from torch.optim.swa_utils import AveragedModel
from torch.utils.serialization import config as serialization_config

from flowpose.errors import InputError
from flowpose.flow.networks.checkpoint_files import load_tensors
from flowpose.flow.networks.weight_files import read_checkpoint, set_weights


class Options(dict):
    """Like EasyDict, or Lightning's AttributeDict."""


class Stage(enum.Enum):
    CHAIRS = 1


def build(n_layers=2):
    layers = nn.Sequential(*(nn.Conv2d(2, 2, 1) for _ in range(n_layers)))
    return nn.ModuleDict({"layers": layers, "norm": nn.BatchNorm2d(2)})


NETWORK, OTHER = build(), build().state_dict()
WEIGHTS = NETWORK.state_dict()
EXTRAS = {
    "random": np.random.RandomState(0).get_state(),
    "losses": collections.deque([1.0, 2.0]),
    "counts": collections.defaultdict(list, {Stage.CHAIRS: {1, 2}}),
    "date": datetime.date(2024, 1, 1),
    "optimizer": {"state": {0: {"exp_avg": torch.rand(2, 2, 1, 1)}}},
}


def prefixed(prefix, state):
    return {prefix + name: value for name, value in state.items()}


def load(path, network=None):
    network = network or build()
    set_weights(network, read_checkpoint(path, "mine"), path, "mine")
    return network.state_dict()


def save(folder, content, **options):
    torch.save(content, folder / "net.pth", **options)
    return folder / "net.pth"


@pytest.mark.parametrize(
    "options", [{}, {"pickle_protocol": 4}, {"_use_new_zipfile_serialization": False}], ids=str
)
@pytest.mark.parametrize(
    "content",
    [
        AveragedModel(NETWORK).state_dict(),
        WEIGHTS | {"layers.total_ops": torch.tensor([96.0]), "epoch": 3, "loss": 0.5},
        Options(EXTRAS, net=WEIGHTS),
        {"models": [{"flow": prefixed("module.", WEIGHTS)}], "same": WEIGHTS},
        {"state_dict": prefixed("net.", WEIGHTS) | {"loss.weight": torch.rand(3)}},
        {"ema": OTHER, "model_state_dict": OTHER, "model": WEIGHTS},
        {"model": {"weight": torch.rand(1)}, "flow": WEIGHTS},
    ],
)
@pytest.mark.filterwarnings("ignore:Detected pickle protocol")
def test_the_weights_are_found_beside_anything(tmp_path, content, options):
    torch.testing.assert_close(load(save(tmp_path, content, **options)), WEIGHTS, rtol=0, atol=0)


@pytest.mark.parametrize(
    ("content", "names"),
    [
        ({"net": WEIGHTS, "ema": OTHER}, r"net\.\*, ema\.\*"),
        ({"model": prefixed("a.", WEIGHTS) | prefixed("b.", OTHER)}, r"model\.a\.\*, model\.b\.\*"),
    ],
)
def test_two_sets_that_differ_are_named(tmp_path, content, names):
    with pytest.raises(InputError, match=f"net.pth: .*{names}"):
        load(save(tmp_path, content))


def test_a_network_with_further_layers_is_refused(tmp_path):
    with pytest.raises(InputError, match=r"net.pth: .*layers\.2\.weight"):
        load(save(tmp_path, {"net": build(3).state_dict()}))
    # All names of this one begin alike, as those of a wrapper do.
    part = nn.ModuleDict({"layers": build()["layers"]})
    larger = nn.ModuleDict({"layers": build()["layers"], "head": nn.Linear(2, 2)})
    with pytest.raises(InputError, match=r"net.pth: .*head\.weight"):
        load(save(tmp_path, larger.state_dict()), part)


def test_what_the_file_would_call_is_not_called(tmp_path):
    class Copies:
        def __reduce__(self):
            return shutil.copy, (__file__, str(tmp_path / "copy"))

    torch.testing.assert_close(load(save(tmp_path, {"net": WEIGHTS, "hook": Copies()})), WEIGHTS)
    assert not (tmp_path / "copy").exists()


def test_a_skipped_object_never_reaches_the_network(tmp_path):
    class WithState(nn.Linear):
        def get_extra_state(self):
            return {"since": EXTRAS["date"]}

        def set_extra_state(self, state):
            pass

    with pytest.raises(InputError, match=r"net.pth: .*datetime\.date"):
        load(save(tmp_path, WithState(1, 1).state_dict()), WithState(1, 1))
    with pytest.raises(InputError, match=r"net.pth: .*ModuleDict.*state_dict"):
        load(save(tmp_path, {"model": NETWORK}))


def test_safetensors_restores_a_layer_of_two_names_and_reports_a_cut_file(tmp_path):
    saved, loaded, path = build(), build(), tmp_path / "model.safetensors"
    saved["again"], loaded["again"] = saved["layers"][0], loaded["layers"][0]
    save_model(saved, path)
    torch.testing.assert_close(load(path, loaded), saved.state_dict(), rtol=0, atol=0)
    path.write_bytes(path.read_bytes()[:-4])
    with pytest.raises(InputError, match=r"model\.safetensors: .*download"):
        load(path, loaded)


@pytest.mark.release
def test_another_checkpoint_does_not_import_safetensors(tmp_path):
    code = (
        "import sys; from flowpose.flow.networks.weight_files import read_checkpoint;"
        "read_checkpoint(sys.argv[1], 'mine'); sys.exit('safetensors' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code, save(tmp_path, WEIGHTS)]).returncode == 0


def write_zip(file, *names):
    with zipfile.ZipFile(file, "w") as archive:
        for name in names:
            archive.writestr(name, b"text")


@pytest.mark.parametrize(
    ("write", "kind"),
    [
        (lambda file: np.savez(file, weight=np.ones(2)), "npz"),
        (lambda file: h5py.File(file, "w").close(), "HDF5"),
        (lambda file: write_zip(file, "net/data.pkl", "net/constants.pkl"), "TorchScript"),
        (lambda file: write_zip(file, "models/raft-things.pth"), "zip"),
        (lambda file: file.write(gzip.compress(b"text")), "gzip"),
        (lambda file: pickle.dump(WEIGHTS, file), "pickle"),
        (lambda file: file.write(b"\x08\x09\x12\x07pytorch"), "ONNX"),
        (lambda file: file.write(b"version https://git-lfs.github.com/spec/v1\n"), "LFS"),
        (lambda file: file.write(b"\x82\xa6params"), "unknown"),
    ],
)
def test_an_intact_file_of_another_kind_is_named_as_such(tmp_path, write, kind):
    with (tmp_path / "net").open("w+b") as file:
        write(file)
    with pytest.raises(InputError) as error:
        load(tmp_path / "net")
    message = str(error.value).removeprefix(str(tmp_path))
    assert kind in message and not re.search("damage|again", message)


def test_a_checkpoint_without_checksums_loads_and_one_wrong_checksum_is_damage(tmp_path):
    weights, path = {"weight": torch.arange(6.0)}, tmp_path / "a.pt"
    with serialization_config.patch({"save.compute_crc32": False}):
        torch.save(weights, path)
    assert not any(item.CRC for item in zipfile.ZipFile(path).infolist())
    torch.testing.assert_close(load_tensors(path), weights)

    torch.save(weights, path)
    checksum = zipfile.ZipFile(path).getinfo("a/data/0").CRC.to_bytes(4, "little")
    path.write_bytes(path.read_bytes().replace(checksum, bytes(4)))
    with pytest.raises(InputError, match="damaged: a/data/0"):
        load_tensors(path)
