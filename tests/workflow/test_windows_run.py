"""A sequence whose flow is divided into windows."""

import itertools

import numpy as np
import pandas as pd
from toy import TABLE

from flowpose.io.flow_file import open_flows


def flow_of(project, cycle):
    with open_flows(project.folder / f"results/toy/right/flow_{cycle}.h5") as flows:
        return [flows[t] for t in range(len(flows))], flows.loss


def test_windows_change_nothing_but_the_finetuning(project):
    # The toy has 8 pairs of frames.
    project.edit(
        "workflow/scripts/flowpose/io/flow_file.py", "_OVERLAP_PAIRS = 10", "_OVERLAP_PAIRS = 2"
    )
    config = project.config | {"frames": {"first": 0, "step": 1}, "cycles": 1}
    # Without a network, too.
    project.write_config(config | {"flow": config["flow"] | {"model": "dis", "adaptation": "fuse"}})
    project.keep_only("right")
    tables = []
    for windows in (1, 2):
        run = project.snakemake("--config", f"windows={windows}")
        assert run.ok, run.text
        tables.append(pd.read_csv(project.folder / TABLE))
    assert {"flow_fast": 2, "flow_fast_adapted": 2, "flow_joined": 2}.items() <= run.jobs().items()
    pd.testing.assert_frame_equal(*tables)
    assert not list(project.folder.glob("results/toy/right/*_of_*"))
    assert project.planned("--config", "windows=2") == {}

    # Each window finetunes RAFT for its own pairs, of which two are in both windows.
    run = project.snakemake(
        "--config", "windows=2", "flow={model: raft_small, adaptation: finetune}"
    )
    assert run.ok and run.jobs()["flow_joined"] == 2, run.text
    flows, loss = flow_of(project, 1)
    assert len(flows) == 8 and loss.shape == (1, 8)
    assert pd.read_csv(project.folder / TABLE)["network_epe_px"].notna().tolist()[:2] == [0, 1]
    # The flow changes as little between the windows as elsewhere.
    changes = [np.abs(after - before).mean() for before, after in itertools.pairwise(flows)]
    assert max(changes) < 1.2 * np.median(changes)
