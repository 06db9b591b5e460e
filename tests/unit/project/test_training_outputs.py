"""No training program writes over the weights that come with flowpose."""

from argparse import ArgumentParser
from pathlib import Path

import pytest

from flowpose.guided.adaptation.fusion import WEIGHTS
from training.outputs import add_output_option


def test_the_weights_go_to_the_results_and_never_into_the_library(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    add_output_option(parser := ArgumentParser(), "fusion.onnx")
    output = parser.parse_args([]).output
    assert output == Path("results/training/fusion.onnx") and output.parent.is_dir()
    with pytest.raises(SystemExit):
        parser.parse_args(["--output", str(WEIGHTS)])
    assert f"{WEIGHTS}: " in capsys.readouterr().err
