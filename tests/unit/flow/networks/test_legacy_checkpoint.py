"""Checkpoints in the format of PyTorch before 1.6, which RAFT's authors also used."""

import argparse
import os
import tracemalloc

import numpy as np
import pytest
import torch

from flowpose.errors import InputError
from flowpose.flow.networks.checkpoint_files import load_tensors


def save(content, folder, protocol=2):
    path = folder / "old.pth"
    torch.save(content, path, pickle_protocol=protocol, _use_new_zipfile_serialization=False)
    return path


@pytest.mark.parametrize("protocol", [2, 4])
def test_tensors_keep_their_values_types_and_shapes(tmp_path, protocol):
    values = torch.arange(24.0).view(4, 6)
    state = torch.nn.BatchNorm2d(3).state_dict()
    state |= {"turned": values.T, "part": values[1::2, 3:], "empty": torch.zeros(0, 2)}
    state |= {"half": values.half(), "mask": values > 5, "parameter": torch.nn.Parameter(values)}
    content = {"model": state, "options": argparse.Namespace(lr=1), "loss": np.float64(2)}
    whole = load_tensors(save(content | {"epoch": 7}, tmp_path, protocol))
    torch.testing.assert_close(whole["model"], state, rtol=0, atol=0)
    assert whole["epoch"] == 7


def test_no_code_of_the_file_runs(tmp_path):
    class MakesFolder:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "made"),)

    with pytest.raises(InputError, match=r"it calls \w+\.mkdir"):
        load_tensors(save({"weight": MakesFolder()}, tmp_path))
    assert not (tmp_path / "made").exists()


def test_a_file_that_ends_early_is_refused(tmp_path):
    path = save({"a": torch.ones(50), "b": torch.ones(3)}, tmp_path)
    content = path.read_bytes()
    for length in range(len(content)):
        path.write_bytes(content[:length])
        with pytest.raises(InputError, match=r"old\.pth"):
            load_tensors(path)


def test_a_small_file_cannot_claim_a_huge_tensor(tmp_path):
    with pytest.raises(InputError, match="a tensor has the size"):
        load_tensors(save({"weight": torch.ones(1).expand(10**6, 10**6)}, tmp_path))


def test_a_file_cannot_resize_a_tensor_through_its_attributes(tmp_path):
    rebuild, arguments = torch.ones(2).__reduce_ex__(2)

    class Grows:
        def __reduce__(self):
            return rebuild, arguments, (torch.ones(1), 0, (10**6, 10**6), (0, 0))

    assert load_tensors(save({"weight": Grows()}, tmp_path))["weight"].shape == (2,)


def test_a_small_file_cannot_claim_a_huge_storage(tmp_path):
    path = save({"weight": torch.ones(1000)}, tmp_path)
    path.write_bytes(path.read_bytes().replace(b"M\xe8\x03", b"J\xff\xff\xff\x7f", 1))
    tracemalloc.start()
    with pytest.raises(InputError, match="lacks the values"):
        load_tensors(path)
    _, peak_bytes = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak_bytes < 10**7
